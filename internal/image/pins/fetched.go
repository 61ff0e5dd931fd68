package pins

import (
	"fmt"

	"devctl/images"
	"devctl/internal/image/bindmounts"
)

// CheckFetched returns the error with which a deployment would refuse the files of a service that Git has not fetched.
// It needs no images. build may be nil.
func CheckFetched(service, architecture string, build *images.Build, mounted []images.Copy) error {
	if build != nil {
		inspected := *build
		_, sources, err := (&Chooser{Architecture: architecture}).readBuild(service, &inspected)
		if err == nil && sources.Lack() != "" { // a build reports the other errors
			return fmt.Errorf("service %s is built with %s", service, sources.Lack())
		}
	}
	for _, part := range mounted {
		if flaws, err := bindmounts.Inspect(part); err == nil && flaws.Lack() != "" {
			return fmt.Errorf("service %s mounts %s", service, flaws.Lack())
		}
	}
	return nil
}
