package stacks

import (
	"net/url"
	"strings"
)

// InSpaces reports whether the state is in a bucket of DigitalOcean.
func (s State) InSpaces() bool {
	u, err := url.Parse(s.Backend)
	if err != nil || u.Scheme != "s3" {
		return false
	}
	return strings.HasSuffix(strings.TrimRight(u.Query().Get("endpoint"), "/"), ".digitaloceanspaces.com")
}
