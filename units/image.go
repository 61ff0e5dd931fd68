package units

import (
	"strings"
)

// imagePrefix is the start of the names of units that download images.
const imagePrefix = "devctl-image-"

// ImageFiles is a pattern for the files of these units on a node.
const ImageFiles = Dir + "/" + imagePrefix + "*.service"

// Environment variables of `devctld image`. One of KeyImages and KeyArchive is set.
const (
	KeyImage   = "DEVCTL_IMAGE"         // reference of the image
	KeyImages  = "DEVCTL_IMAGES"        // URL of the folder with its archive
	KeyArchive = "DEVCTL_IMAGE_ARCHIVE" // URL of its archive
)

// Image returns the unit that downloads a service's image on a cloud and loads it into podman's store. It sends no
// request if the image already exists, so a machine can restart without a bucket. before are units that wait for it at
// boot.
//
// It is a separate unit, so that a new image is ready before the old service stops. The service's unit does not wait
// for it. The running service must be able to restart after a crash while the next image is being downloaded.
//
// folder is the URL of the folder with its archive. If it is empty, the unit's file EnvironmentFile contains KeyArchive,
// because the URL is a secret.
func Image(service, ref, folder string, before ...string) Unit {
	s := daemon("image")
	s.Description = "Container image of " + service
	s.Documentation = "https://docs.podman.io/en/latest/markdown/podman-load.1.html"
	s.wants = []string{"network-online.target"}
	s.Before = before
	s.runOnce()
	s.StartTimeout = "infinity" // it retries by itself, and ends each step that makes no progress

	name := imagePrefix + service + ".service"
	s.Environment = []string{KeyImage + "=" + ref}
	if folder == "" {
		s.environmentFiles = []string{Config(name, EnvironmentFile)}
	} else {
		s.Environment = append(s.Environment, KeyImages+"="+folder)
		s.environmentFiles = nil
	}
	return s.Unit(name)
}

// IsImage reports whether a unit downloads an image.
func IsImage(name string) bool { return strings.HasPrefix(name, imagePrefix) }
