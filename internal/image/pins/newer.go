package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/image/registry"
)

// Newer is a tag that stands for another image in its registry than on the stack.
type Newer struct {
	Service string `json:"service"`
	Image   string `json:"image"` // the service's own, or a base of its build
	Old     string `json:"old"`   // digest; empty if the stack does not know it
	New     string `json:"new"`
}

// FindNewer compares the pins of running services with their registries. logins are by service. It also returns what it cannot
// compare, one sentence each.
func FindNewer(ctx context.Context, registries Registries, architecture string, running []api.Service, logins map[string]string) (newer []Newer, unknowns []string) {
	for _, s := range running {
		if s.Origin == nil || slices.ContainsFunc(s.Origin.Pins(), isUnknown) {
			unknowns = append(unknowns, fmt.Sprintf("Service %s was not checked: the stack does not know where its image is from. `deploy --pull` takes the newest one.", s.Name))
			continue
		}
		for _, pin := range s.Origin.Pins() {
			if pin.Local && !pin.Unsure || strings.Contains(pin.Name, "@") {
				continue
			}
			now, err := registries.Resolve(ctx, pin.Name, logins[s.Name], architecture)
			if pin.Unsure && errors.Is(err, registry.ErrNotFound) { // it is local
				continue
			}
			found := Newer{Service: s.Name, Image: pin.Name, Old: pin.Digest, New: now.Digest}
			if err != nil {
				unknowns = append(unknowns, fmt.Sprintf("Service %s was not checked: %s.", s.Name, err))
			} else if now.ID != pin.ID && !slices.Contains(newer, found) {
				newer = append(newer, found)
			}
		}
	}
	return newer, unknowns
}
