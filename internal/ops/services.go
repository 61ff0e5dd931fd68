package ops

import (
	"strings"

	"devctl/api"
)

// Down says which of the stack's own services have no ready instance. It returns "" if there are none.
func Down(st api.Status) string {
	var names []string
	for _, s := range st.Services {
		if s.Instances > 0 && s.Ready == 0 && s.Environment == "" {
			names = append(names, s.Name)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return names[0] + " is down"
	}
	return strings.Join(names, ", ") + " are down"
}
