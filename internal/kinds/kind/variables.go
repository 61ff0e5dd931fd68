package kind

import (
	"maps"
	"regexp"
	"slices"

	"devctl/api"
)

// Reference matches ${NAME} in the value of one of a service's Expanded variables.
var Reference = regexp.MustCompile(`\$\{([A-Z_]+)\}`)

// Expand returns a service in which these values replace the references to them. Other references stay.
func Expand(s api.Service, values map[string]string) api.Service {
	replace := func(reference string) string {
		if value, known := values[Reference.FindStringSubmatch(reference)[1]]; known {
			return value
		}
		return reference
	}
	expand := func(variables map[string]string) map[string]string {
		variables = maps.Clone(variables)
		for name, value := range variables {
			if slices.Contains(s.Expanded, name) {
				variables[name] = Reference.ReplaceAllStringFunc(value, replace)
			}
		}
		return variables
	}
	s.Environment = expand(s.Environment)
	s.Process.Texts = expand(s.Process.Texts)
	return s
}
