package agent

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
)

func TestSteadyUnitsAreOnlyListedAfterAChange(t *testing.T) {
	t.Parallel()
	s, now := newSteadyUnits(), time.Now()
	states := map[string]string{"a": "active", "b": "active"}
	for _, step := range []struct {
		name   string
		change func()
		listed string
	}{
		{"at first", func() {}, "a b"},
		{"idle", func() {}, ""},
		{"a crash", func() {
			states["b"] = "failed"
			s.changes <- &dbus.PropertiesUpdate{UnitName: "b"}
		}, "b"},
		{"it runs again", func() { states["b"] = "active" }, "b"},
		{"announcements are lost", func() { s.overflow <- errors.New("full") }, "a b"},
		{"idle again", func() {}, ""},
		{"later", func() { now = now.Add(2 * resyncInterval) }, "a b"},
	} {
		step.change()
		listed := ""
		got, err := s.look([]string{"a", "b"}, now, func(names []string) (out []dbus.UnitStatus, _ error) {
			listed = strings.Join(names, " ")
			for _, name := range names {
				out = append(out, dbus.UnitStatus{Name: name, ActiveState: states[name]})
			}
			return out, nil
		})
		if err != nil || listed != step.listed || got["a"].Active != states["a"] || got["b"].Active != states["b"] {
			t.Errorf("%s: listed %q, want %q; got %v, %v", step.name, listed, step.listed, got, err)
		}
	}
}
