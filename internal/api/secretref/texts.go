package secretref

import (
	"maps"

	"devctl/api"
)

// Texts returns the values of a service that may be placeholders: its variables by name, and its files by path.
func Texts(s api.Service) map[string]string {
	texts := map[string]string{}
	maps.Copy(texts, s.Environment)
	for _, f := range s.Files {
		texts[f.Path] = f.Content
	}
	return texts
}
