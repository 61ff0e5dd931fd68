package stacks

// The key that chooses the order of releases, and its values.
const (
	ReleaseOrderKey = "devctl:releases.order"
	StartFirst      = "start-first"
	stopFirst       = "stop-first"
)

// Releases has the settings for new versions of the stack's own services.
type Releases struct {
	Order string `json:"order,omitempty"`
}

// StartsFirst reports whether the new version of a service with a host starts before the old one stops, where it can.
func (r Releases) StartsFirst() bool { return r.Order != stopFirst }

var releaseKeys = []key{
	{path: "devctl:releases", doc: "How new versions of your services replace the old ones.", want: "a mapping with the key order"},
	{path: ReleaseOrderKey, example: stopFirst,
		doc: "The update order of services with a hostname. With start-first, the old version serves until the new one works. " +
			"Default: start-first.",
		want:  "start-first or stop-first",
		enum:  []string{StartFirst, stopFirst},
		field: func(s *Spec) any { return &s.Releases.Order }},
}
