package version

// Feature is something that the nodes of older releases lack. Its value is the first release that has it.
type Feature string

// MissingIn reports whether a release lacks the feature.
func (f Feature) MissingIn(release string) bool { return Before(release, string(f)) }

// The features that a stack only gets when its upgrade is complete, or that change how a node is treated.
const (
	TLSBetweenNodes Feature = "0.3.0"
	DatabaseProxy   Feature = "0.7.0"
	RedisHandover   Feature = "0.7.0" // members of Redis servers hand over before they stop, and Redis limits its clients' buffers
)
