package stacks

// The key that chooses the order of releases, and its value in new specs.
const (
	ReleaseOrderKey = "devctl:releases.order"
	StartFirst      = "start-first"
)

// Releases has the settings for new versions of the stack's own services.
type Releases struct {
	Order string `json:"order,omitempty"`
}

// StartsFirst reports whether the new version of a service with a host starts before the old one stops, where it can.
func (r Releases) StartsFirst() bool { return r.Order == StartFirst }

var releaseKeys = []key{
	{path: "devctl:releases", doc: "How new versions of your services replace the old ones.", want: "a mapping with the key order"},
	{path: ReleaseOrderKey, example: StartFirst,
		doc: "The update order of services with a hostname. With start-first, the old version serves until the new one works. " +
			"Default: stop-first. `init` and `stack init` write start-first.",
		want:  "start-first or stop-first",
		enum:  []string{StartFirst, "stop-first"},
		field: func(s *Spec) any { return &s.Releases.Order }},
}
