package containers

import (
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// secretPlaceholder matches a whole placeholder for a secret.
var secretPlaceholder = regexp.MustCompile(`\$\{secret:[A-Za-z0-9._-]+\}`)

// unsafeReferences reports whether the values of references could complete a placeholder that nobody has checked.
// A user chooses some of these values, such as the name of a database.
func unsafeReferences(s api.Service) bool {
	return slices.ContainsFunc(s.Expanded, func(name string) bool {
		value := s.Environment[name] + " " + s.Process.Texts[name]
		value = secretPlaceholder.ReplaceAllString(value, " ")
		return strings.Contains(kind.Reference.ReplaceAllString(value, " "), "${")
	})
}

// supportsReferences refuses the first reference while a main node would give it to the service as it is written.
func supportsReferences(before, after api.Deployment, nodes kind.Nodes) error {
	refers := func(s api.Service) bool { return len(s.Expanded) > 0 }
	if slices.ContainsFunc(before.Services, refers) || !slices.ContainsFunc(after.Services, refers) {
		return nil
	}
	return nodes.RefuseOld("would not fill in the variables of a database", func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.DatabaseReferences.MissingIn(n.Version)
	})
}
