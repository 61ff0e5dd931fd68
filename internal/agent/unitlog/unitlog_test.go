package unitlog

import (
	"encoding/json"
	"testing"

	"devctl/internal/base/journald"
)

func TestIsOutput(t *testing.T) {
	t.Parallel()
	const warning = `time="2027-01-01T00:00:00Z" level=warning msg="slow"`
	for name, c := range map[string]struct {
		program, container, message string
		want                        bool
	}{
		"a container that sounds like podman": {program: "app-web-1", container: "3fa9", message: warning, want: true},
		"a task that sounds like podman":      {program: "app-tidy_run-3", message: warning, want: true},
		"a warning of podman":                 {program: "app-web-1", message: warning},
		"an error of podman":                  {program: "app-web-1", message: "Error: executable file not found", want: true},
		"a removed container":                 {program: "app-tidy_run-3", message: "app-tidy_run-3"},
		"systemd":                             {program: "systemd", message: "Started app-web-1.service"},
		"dropped lines":                       {program: "systemd-journald", message: "Suppressed 9 messages", want: true},
		"a note":                              {program: NoteProgram, message: "web-1 was killed after 3s", want: true},
	} {
		text, _ := json.Marshal(map[string]string{"SYSLOG_IDENTIFIER": c.program, "CONTAINER_ID": c.container, "MESSAGE": c.message})
		var entry journald.Entry
		if err := json.Unmarshal(text, &entry); err != nil {
			t.Fatal(err)
		}
		if got := IsOutput(entry); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
