// Package clouds selects the driver for the cloud that a spec names.
package clouds

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

// Buckets returns the client for the buckets in a region of a cloud.
func Buckets(ctx context.Context, cloud api.Platform, region string, keys driver.Keys) (bundle.Client, error) {
	if d := drivers[string(cloud)]; d.Buckets != nil {
		return d.Buckets(ctx, region, keys)
	}
	return nil, fmt.Errorf("cloud %q has no buckets", cloud)
}

// CheckCredentials checks whether the cloud accepts this machine's credentials, unless they are secrets of the stack.
func CheckCredentials(ctx context.Context, spec *stacks.Spec) error {
	if check := drivers[spec.Provider].CheckCredentials; check != nil {
		return check(ctx, spec)
	}
	return nil
}

// Environment returns the variables that Pulumi needs for the cloud of a spec, and for the URLs of a state's backend and secrets
// provider. It may ask the user, see driver.Session. spec is empty if Pulumi only uses the state.
func Environment(ctx context.Context, spec *stacks.Spec, urls ...string) ([]string, error) {
	var all []string
	for name, d := range drivers {
		serves := func(url string) bool {
			scheme, _, _ := strings.Cut(url, "://")
			return slices.Contains(d.Schemes, scheme)
		}
		if d.Environment == nil || name != spec.Provider && !slices.ContainsFunc(urls, serves) {
			continue
		}
		own, err := d.Environment(ctx, spec)
		if err != nil {
			return nil, err
		}
		all = append(all, own...)
	}
	return all, nil
}

// OpenSlots returns the slots of a stack.
func OpenSlots(ctx context.Context, spec *stacks.Spec) (driver.Slots, error) {
	if open := drivers[spec.Provider].Slots; open != nil {
		return open(ctx, spec)
	}
	return nil, fmt.Errorf("provider %s has no slots", spec.Provider)
}
