package picored

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// TestConvert converts settings of PicoRed and loads the result.
func TestConvert(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "change-dns.sh"), []byte("#!/bin/sh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text, err := Convert([]byte(`{
		"NodeName": "one", "NetTimeout": 5, "HandlersScript": "change-dns.sh",
		"Applications": {
			"Web Site": {"CheckURL": "http://10.0.0.1:8080/health", "ExpectedReply": "$fine\n", "CheckInterval": 5, "Tolerance": 3},
			"mail": {"CheckURL": "http://localhost/", "CheckInterval": 10, "Tolerance": 0}
		}
	}`), folder)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "team.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := compose.Load(stacks.Running("team", []string{file}), nil, &compose.Vault{})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	handler, mail, web := got[0], got[1], got[2]
	if diff := cmp.Diff([]string{"mail", "web-site"}, handler.Trigger.Watches); diff != "" || handler.Files[0].Mode != 0o555 {
		t.Errorf("the script has the mode %o and watches (-want +got):\n%s", handler.Files[0].Mode, diff)
	}
	for service, name := range map[string]string{"web-site": "Web Site", "mail": "mail"} {
		argv := slices.Concat(handler.Entrypoint, []string{service, "198.18.0.21", "up"})
		argv[2] = strings.Replace(argv[2], "/handler", "printf %s,", 1)
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil || string(out) != name+",198.18.0.21,up," {
			t.Errorf("for %s the script gets %q, %v", service, out, err)
		}
	}
	want := &api.URLCheck{Port: 8080, Path: "/health", Expect: "$fine\n", Interval: 5 * time.Second, Tolerance: 3}
	if diff := cmp.Diff(want, web.Check); diff != "" || mail.Check != nil {
		t.Errorf("mail has the check %v, and web (-want +got):\n%s", mail.Check, diff)
	}
	for settings, want := range map[string]string{
		"[]": "not JSON", "{}": "no Applications",
		`{"Applications": {"a": {"CheckURL": "a"}}}`:                 `has the CheckURL "a"`,
		`{"Applications": {"1": {"CheckURL": "http://127.0.0.1/"}}}`: "needs another name",
	} {
		if _, err := Convert([]byte(settings), "/etc"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", settings, err, want)
		}
	}
}
