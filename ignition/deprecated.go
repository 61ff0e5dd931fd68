package ignition

import (
	"cmp"

	"devctl/api"
	"devctl/api/facts"
)

// Limits of user data in bytes, before any base64 encoding for an API.
//
// Deprecated: Use the limit that your cloud documents.
const (
	LimitAWS          = 16 << 10
	LimitDigitalOcean = 64 << 10
)

// Limit returns how much user data a machine of the platform takes.
//
// Deprecated: Use the limit that your cloud documents.
func Limit(p api.Platform) int { return cmp.Or(facts.Of(p).UserData, LimitDigitalOcean) }
