package docker

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/moby/moby/client"

	"devctl/images"
)

func connect(t *testing.T) *Engine {
	t.Helper()
	e, err := Connect()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.API.Ping(t.Context(), client.PingOptions{}); err != nil {
		t.Fatalf("these tests need a Docker engine: %v", err)
	}
	return e
}

// named returns the image that a stack builds for a service.
func named(t *testing.T, stack, service string, build *images.Build) images.Service {
	t.Helper()
	content, err := build.Hash()
	if err != nil {
		t.Fatal(err)
	}
	return images.Service{Stack: stack, Ref: images.ServiceRef(service, content), Build: build}
}

// TestWaitForOwnBuild checks that the message does not blame another devctl, because the same one may hold the lock.
func TestWaitForOwnBuild(t *testing.T) {
	var e Engine
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var said []string
	log := func(line string) {
		said = append(said, line)
		cancel()
	}
	unlock, err := e.LockCache(t.Context(), func(string) {}) // another test may build images
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, err := e.LockCache(ctx, log); !errors.Is(err, context.Canceled) || !slices.Equal(said, []string{"waiting until other images are built"}) {
		t.Errorf("the second build says %q: %v", said, err)
	}
}
