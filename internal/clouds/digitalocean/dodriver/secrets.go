package dodriver

import (
	"encoding/json"
	"regexp"
	"strings"

	"devctl/api"
	"devctl/api/facts"
)

// imageAccess matches api.SecretImageBucket: a region, a bucket, and two keys with their secrets.
var imageAccess = regexp.MustCompile(`^[a-z]{3}\d:[a-z0-9.-]+:((?:[^:]+:){3}[^:]+)$`)

// secretParts implements driver.Driver.SecretParts.
func secretParts(secret string) (parts []string) {
	if match := imageAccess.FindStringSubmatch(secret); match != nil {
		return strings.Split(match[1], ":")
	}
	var access facts.FleetAccess
	if decodesExactly(secret, &access) && access.SecretKey != "" && access.Registry != "" {
		return []string{access.AccessKey, access.SecretKey}
	}
	var templates facts.DropletTemplates
	if !decodesExactly(secret, &templates) || templates[string(api.RoleWorker)].UserData == "" {
		return []string{secret}
	}
	for _, t := range templates {
		parts = append(parts, t.UserData)
	}
	return parts
}

// decodesExactly reports whether text is JSON without other fields than those of into.
func decodesExactly(text string, into any) bool {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into) == nil && !decoder.More()
}
