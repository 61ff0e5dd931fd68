package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/units"
)

// TestOnlyTheImageOfAFailingUnitIsLoadedAgain has a store that has lost all images.
func TestOnlyTheImageOfAFailingUnitIsLoadedAgain(t *testing.T) {
	t.Parallel()
	var restarted []string
	k := imageKeeper{
		unitDir: t.TempDir(), store: t.TempDir(), log: slog.New(slog.DiscardHandler), checked: map[string]time.Time{},
		restart: func(_ context.Context, unit string) error {
			restarted = append(restarted, unit)
			return nil
		},
	}
	var all []api.UnitStatus
	for name, sub := range map[string]string{"web": "auto-restart", "api": "running"} {
		ref := "localhost/devctl-services/" + name + ":1"
		image, instance := units.Image(name, ref, "s3://images"), units.Instance(api.Service{Name: name, Image: ref}, "", api.Instance{})
		write := func(u units.Unit) error { return os.WriteFile(filepath.Join(k.unitDir, u.Name), []byte(u.Text), 0o600) }
		if err := errors.Join(write(image), write(instance)); err != nil {
			t.Fatal(err)
		}
		all = append(all, api.UnitStatus{Name: image.Name, Active: "active"}, api.UnitStatus{Name: instance.Name, Sub: sub})
	}
	start := time.Now()
	for _, after := range []time.Duration{0, time.Minute, imageCheckPause + time.Minute} {
		k.look(t.Context(), all, start.Add(after))
	}
	if want := slices.Repeat([]string{"devctl-image-web.service"}, 2); !slices.Equal(restarted, want) {
		t.Errorf("restarted %q, want %q", restarted, want)
	}
}
