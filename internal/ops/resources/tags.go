package resources

import (
	"regexp"
	"slices"

	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/engine"
)

var tagPath = regexp.MustCompile(`^tags(All)?($|[.\[])`)

// OnlyGotTags reports whether a refresh has found nothing but added tags, on a provider where updates keep them.
func OnlyGotTags(provider string, e engine.Event) bool {
	changes := lists.Filter(e.Diff, func(c engine.PropertyChange) bool { return !slices.Contains(TypeOf(e.Type).Follows, c.Path) })
	if clouds.Driver(provider).KeepSavedTags == nil || len(changes) == 0 {
		return false
	}
	return !slices.ContainsFunc(changes, func(c engine.PropertyChange) bool {
		return c.Kind != engine.ChangeAdd || !tagPath.MatchString(c.Path)
	})
}
