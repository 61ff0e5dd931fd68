package controller

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/test/poll"
)

func TestRollbackKeepsRotatedSecret(t *testing.T) {
	t.Parallel()
	admin, d := clusterForServices(t)
	ctx := t.Context()
	var last api.DeployResponse
	release := func(number int, image, key string) {
		t.Helper()
		name := api.InstancePrefix + "web-KEY-" + key
		d.Services = []api.Service{{
			Name: "web", Image: image, Instances: 1, Health: &api.HealthCheck{Command: []string{"true"}},
			Environment: map[string]string{"KEY": secretref.Of(name)}, SecretTexts: []string{secretref.Of(name)},
		}}
		var err error
		if last, err = admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: map[string]string{name: key}}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the release", func() error { return hasRelease(ctx, admin, number) })
	}
	release(1, "shop:1", "leaked")
	release(2, "shop:2", "leaked")
	release(3, "shop:2", "rotated")

	_, err := admin.RollBack(ctx, api.RollbackRequest{Number: 2, Base: last.Revision})
	if err == nil || !strings.Contains(err.Error(), "release 2 only has other secrets") {
		t.Errorf("a rollback of only the secret: %v", err)
	}

	if _, err := admin.RollBack(ctx, api.RollbackRequest{Number: 1, Base: last.Revision}); err != nil {
		t.Fatal(err)
	}
	now, err := admin.Assignments(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if web := now.Deployment.Service("web"); web.Image != "shop:1" || !strings.Contains(web.Environment["KEY"], "rotated") {
		t.Errorf("web runs %s with %s, want shop:1 with the rotated secret", web.Image, web.Environment["KEY"])
	}
}

func hasRelease(ctx context.Context, admin *api.Client, number int) error {
	history, err := admin.Releases(ctx)
	if err == nil && len(history.Releases) < number {
		err = fmt.Errorf("there are %d releases", len(history.Releases))
	}
	return err
}
