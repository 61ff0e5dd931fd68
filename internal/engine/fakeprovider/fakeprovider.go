// Package fakeprovider replaces the Pulumi providers of real clouds. It is for previews without credentials, plugins or a
// network, and for tests of whole stacks.
//
// A stand-in contains parts of the provider's own schema. It checks inputs with it: types, required inputs, values,
// limits and conflicts. The schema also says which changes replace a resource. With a World it can also create, change
// and delete resources in memory.
//
// It does not know rules that are not in a schema, such as limits of the cloud's API, quotas and names that are taken.
package fakeprovider

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"devctl/internal/engine/plugin"
)

// Options configure the stand-ins.
type Options struct {
	// Packages are names of Pulumi packages, such as aws.
	Packages []string
	// World contains the resources. Without one, only previews work: all resources in the state are assumed to exist
	// unchanged.
	World *World
	// Known are the answers to lookups in the cloud: image IDs by name. An empty one means that there is no such image.
	Known map[string]string
	// MoreTypes are the types of a program other than devctl's. They are JSON, like the resources of a schema.
	MoreTypes []byte
}

// Served are running stand-ins.
type Served struct {
	// Ports are their ports on 127.0.0.1 by package, for engine.Options.Providers.
	Ports map[string]int

	known   map[string]string
	mu      sync.Mutex
	unknown []string
	done    []<-chan struct{}
}

// Serve serves stand-ins until ctx ends. It returns as soon as they listen.
func Serve(ctx context.Context, o Options) (*Served, error) {
	s := &Served{Ports: map[string]int{}, known: o.Known}
	for _, name := range o.Packages {
		schema, err := schemaOf(name)
		if err != nil {
			return nil, err
		}
		if schema, err = schema.with(o.MoreTypes); err != nil {
			return nil, err
		}

		port, done, err := plugin.Serve(ctx, name, schema.Version, (&provider{schema, o.World, s.lookup}).plugin())
		if err != nil {
			return nil, err
		}
		s.Ports[name] = port
		s.done = append(s.done, done)
	}
	return s, nil
}

// Wait waits until the stand-ins have stopped. This happens some time after their context ended.
func (s *Served) Wait() {
	for _, done := range s.done {
		<-done
	}
}

// Unknown returns the names of images without a known answer, sorted. Each got a placeholder.
func (s *Served) Unknown() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.unknown)
}

// lookup returns the answer to a lookup, or a placeholder that cannot be confused with an ID.
func (s *Served) lookup(key string) string {
	if answer, ok := s.known[key]; ok {
		return answer
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, found := slices.BinarySearch(s.unknown, key); !found {
		s.unknown = slices.Insert(s.unknown, at, key)
	}
	return Placeholder(key)
}

// Placeholder returns the text that replaces an unknown answer to a lookup.
func Placeholder(key string) string { return fmt.Sprintf("(id of %s)", key) }
