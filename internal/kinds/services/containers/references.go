package containers

import (
	"regexp"
	"slices"
	"strings"

	"devctl/api"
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
