package containers

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
)

var notInName = regexp.MustCompile(`[^A-Za-z0-9_/-]+`)

// VolumeFor returns the name of a volume that only has a path: db.var.lib.mysql for /var/lib/mysql of the service db. If the name
// cannot show the whole path, it ends with a hash. Stacks have data under these names, so they must never change.
func VolumeFor(owner, folder string) string {
	const longest = 80
	folder = strings.TrimPrefix(path.Clean(folder), "/")
	shown := strings.Trim(notInName.ReplaceAllString(folder, "-"), "-/")
	if shown = shown[max(0, len(shown)-longest):]; shown != folder {
		shown = strings.TrimPrefix(shown+"-"+api.HashOf(folder)[:8], "-")
	}
	return owner + "." + strings.ReplaceAll(shown, "/", ".")
}

// withRefills marks the anonymous volumes of a service that follow its image. Those of a database never do.
func withRefills(s api.Service) api.Service {
	s.Volumes = slices.Clone(s.Volumes)
	for i, v := range s.Volumes {
		_, isDatabase := DatabaseIn(s, v)
		s.Volumes[i].Refill = isAnonymous(s, v) && !v.NoCopy && v.Part == 0 && (!isDatabase || v.ReadOnly)
	}
	return s
}

// isAnonymous reports whether a volume is named after this service and its path there.
func isAnonymous(s api.Service, v api.Volume) bool {
	if s.OfEnvironment == "" || len(s.Aliases) == 0 {
		return v.Name == VolumeFor(s.Name, v.Target)
	}
	return strings.HasSuffix(v.Name, "-"+VolumeFor(s.Aliases[0], v.Target)) // that is its name outside the environment
}
