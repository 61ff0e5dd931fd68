package resources

import (
	"regexp"
	"slices"

	"devctl/internal/clouds"
	"devctl/internal/engine"
)

var tagPath = regexp.MustCompile(`^tags(All)?($|[.\[])`)

// OnlyGotTags reports whether a refresh has found nothing but added tags, on a provider where updates keep them.
func OnlyGotTags(provider string, e engine.Event) bool {
	if clouds.Driver(provider).KeepSavedTags == nil || len(e.Diff) == 0 {
		return false
	}
	return !slices.ContainsFunc(e.Diff, func(c engine.PropertyChange) bool {
		return c.Kind != engine.ChangeAdd || !tagPath.MatchString(c.Path)
	})
}
