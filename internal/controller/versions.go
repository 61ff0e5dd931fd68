package controller

import (
	"encoding/json"

	"devctl/api"
)

// itself returns a service without what a change of other services changes. One without instances, for example, leaves the
// dependencies of all others. That makes no new version of these.
func itself(s api.Service) api.Service {
	s.DependsOn, s.Aliases = nil, nil
	s.Origin = nil // it only describes the image
	return s
}

// versionOf returns a text that differs for different versions of a service.
func versionOf(s api.Service) string { return hashOf(itself(s)) }

// isVersion reports whether a stored version is that of the service. Those of devctl 0.1 also cover its dependencies.
func isVersion(s api.Service, stored string) bool {
	return stored == versionOf(s) || stored == hashOf(s)
}

func hashOf(s api.Service) string {
	s.Archive, s.Copies.Archive, s.Origin = "", "", nil // where the image is does not matter

	text, _ := json.Marshal(s) // it is plain data
	return revisionOf(text)
}
