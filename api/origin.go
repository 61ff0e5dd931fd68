package api

import (
	"slices"
	"time"
)

// Origin says what the image of a service was created from. Only the next deployment reads it, to choose the same images.
type Origin struct {
	Image   *Pin   `json:"image,omitempty"`   // if it is not built
	Sources string `json:"sources,omitempty"` // the hash of a build's files and arguments
	Bases   []Pin  `json:"bases,omitempty"`   // the images that its Dockerfile names
	// Check is the HEALTHCHECK of the image, if the service uses it.
	Check    *HealthCheck `json:"check,omitempty"`
	CheckOff bool         `json:"checkOff,omitempty"` // the Compose file turns it off
	// Database is set if the service has a volume, and its image a well-known database. The controllers read it too.
	Database *DatabaseImage `json:"database,omitempty"`
}

// Pin is the image that a name such as postgres:17 stands for on a stack.
type Pin struct {
	Name string `json:"name"`
	// ID is the digest of the image's config, which is the same in every image store. It is empty if the image is unknown.
	ID string `json:"id,omitempty"`
	// Digest is what the name stood for in its registry, often a list of images for several processors.
	Digest string `json:"digest,omitempty"`
	// Manifest is the digest with which Docker pulls the image for the nodes' processor.
	Manifest string   `json:"manifest,omitempty"`
	Ports    []int    `json:"ports,omitempty"`   // the TCP ports that it exposes, sorted
	Volumes  []string `json:"volumes,omitempty"` // the folders that it names with VOLUME, sorted
	// Local means that the image is from a user's Docker, and not from a registry.
	Local   bool      `json:"local,omitempty"`
	Created time.Time `json:"created,omitzero"` // of a local image
	// Unsure means that the image only counts as local because its registry did not respond.
	Unsure bool `json:"unsure,omitempty"`
	// Assumed means that the image may be that of another tag, because the service had no origin.
	Assumed bool `json:"assumed,omitempty"`
}

// Pins returns the pins of the image or of its bases. The origin may be nil.
func (o *Origin) Pins() []Pin {
	switch {
	case o == nil:
		return nil
	case o.Image != nil:
		return []Pin{*o.Image}
	}
	return o.Bases
}

// WithoutOrigins returns a copy of services that only says what runs.
func WithoutOrigins(services []Service) []Service {
	services = slices.Clone(services)
	for i := range services {
		services[i] = services[i].WithoutOrigin()
	}
	return services
}

// WithoutOrigin returns the service without the fields that say where its image and its texts come from.
func (s Service) WithoutOrigin() Service {
	s.Origin = nil
	s.SecretTexts = nil
	return s
}
