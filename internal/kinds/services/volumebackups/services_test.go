package volumebackups

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// showProcesses answers as `systemctl show` does, for units with these main processes.
func showProcesses(pids map[string]string) services {
	return services{output: func(_ context.Context, _ string, args ...string) (string, error) {
		var shown []string
		for unit, pid := range pids {
			matches := func(pattern string) bool {
				matched, _ := path.Match(pattern, unit)
				return matched
			}
			if slices.ContainsFunc(args, matches) {
				shown = append(shown, "MainPID="+pid+"\nId="+unit)
			}
		}
		return strings.Join(shown, "\n\n"), nil
	}}
}

func TestNewVersionIsAUserOfTheVolume(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"app-web-1.service", "app-web-1-3fa92b.service"} {
		s := showProcesses(map[string]string{
			old: "7", "app-web-1-00beef.service": "8", "app-web-1-0dead0.service": "0", "app-web-2-00beef.service": "9",
		})
		got, err := s.running(t.Context(), []user{{Unit: old}})
		if want := map[string]string{old: "7", "app-web-1-00beef.service": "8"}; err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
}

func TestRestartsWaitForThePause(t *testing.T) {
	t.Parallel()
	var gate string
	s := services{output: func(_ context.Context, program string, args ...string) (string, error) {
		if program == "systemd-run" {
			gate = strings.Join(args, " ")
		}
		return "Id=app-web-1.service\nMainPID=0\nControlPID=0\n\nId=app-tidy_run-7.service\nMainPID=0\nControlPID=0", nil
	}}
	err := s.paused(t.Context(), "/run/db", []user{{Unit: "app-web-1.service", Writes: true}}, func() error {
		if want := "--property=Before=app-tidy_run-7.service app-web-1.service flock --shared /run/db true"; !strings.HasSuffix(gate, want) {
			t.Errorf("during the copy, restarts wait for %q, want %q", gate, want)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
