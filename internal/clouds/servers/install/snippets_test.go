package install

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/ignition/snippet"
	"devctl/internal/base/lists"
	"devctl/test/program"
	"devctl/units"
)

// withSnippet returns the config of a server with a snippet.
func withSnippet(t *testing.T, text string) []byte {
	t.Helper()
	read, problems, err := snippet.Read("team.bu", []byte("variant: fcos\nversion: 1.6.0\n"+text), api.PlatformServers)
	if err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	return first.config(t, read)
}

// debian is a folder with a few files of the distribution, and a systemd that only remembers what it was told.
type debian struct {
	Machine
	active, enabled map[string]bool
	told            []string // about the units that are not devctl's
	steps           int      // until the installer is killed; negative means never
}

const (
	timeSettings = "/etc/systemd/timesyncd.conf"
	timesyncd    = "timesyncd.service"
)

func newDebian(t *testing.T) *debian {
	d := &debian{active: map[string]bool{timesyncd: true}, enabled: map[string]bool{timesyncd: true}, steps: -1}
	d.Machine = Machine{Root: t.TempDir(), Run: d.run, Output: d.show}
	for _, name := range []string{timeSettings, unitFile("own.service"), "/var/lib/own", "/srv/shared/own"} {
		d.add(t, name, "of Debian")
	}
	must(t, os.Chmod(d.path(timeSettings), 0o640))
	must(t, os.Chmod(d.path("/srv/shared"), os.ModeSetgid|0o770))
	must(t, os.Symlink("/usr/share/zoneinfo/Etc/UTC", d.path("/etc/localtime")))
	return d
}

func (d *debian) run(_ context.Context, argv ...string) error {
	if d.steps == 0 {
		return errors.New("killed")
	}
	d.steps--

	verb := argv[1]
	for _, name := range argv[2:] {
		if argv[0] != "systemctl" || strings.HasPrefix(name, "-") || units.IsOwn(name) || strings.HasPrefix(name, "systemd-") {
			continue
		}
		d.told = append(d.told, verb+" "+name)
		switch verb {
		case "start", "restart", "stop":
			d.active[name] = verb != "stop"
		case "enable", "disable":
			d.enabled[name] = verb == "enable"
		}
	}
	return nil
}

func (d *debian) show(_ context.Context, argv ...string) (string, error) {
	if argv[0] != "systemctl" {
		return "", nil
	}

	var out strings.Builder
	for _, name := range argv[3:] {
		fmt.Fprintf(&out, "Id=%s\n", name)
		if target, _ := os.Readlink(d.path(unitFile(name))); target == os.DevNull {
			out.WriteString("LoadState=masked\n")
		} else if name != timesyncd && !d.exists(unitFile(name)) {
			out.WriteString("LoadState=not-found\n")
		}
		if d.active[name] {
			out.WriteString("ActiveState=active\n")
		}
		if d.enabled[name] {
			out.WriteString("UnitFileState=enabled\n")
		}
		out.WriteString("\n")
	}
	return out.String(), nil
}

// state describes the files and units, without the installer's notes.
func (d *debian) state(t *testing.T) []string {
	const list = `cd "$0"; find . -path .` + Dir + ` -prune -o -printf '%p %m %l\n' -type f -exec sha256sum {} +`
	lines := strings.Split(program.Must(t, "sh", "-ec", list, d.Root), "\n")
	for _, name := range lists.Keys(d.active, d.enabled) {
		if d.active[name] || d.enabled[name] {
			lines = append(lines, fmt.Sprintf("%s: active %t, enabled %t", name, d.active[name], d.enabled[name]))
		}
	}
	return lists.Union(lines)
}

const teamSnippet = `storage:
  directories: [{path: /srv/shared, mode: 0755}, {path: /opt/team/cache, mode: 0700}]
  files:
    - {path: ` + timeSettings + `, contents: {inline: ours}}
    - {path: /opt/team/etc/agent.conf, mode: 0600, contents: {inline: one}}
  links: [{path: /etc/localtime, target: /usr/share/zoneinfo/Asia/Tokyo}]
systemd:
  units:
    - name: agent.service
      enabled: true
      contents: "[Service]\nExecStart=/bin/agent\n[Install]\nWantedBy=multi-user.target\n"
      dropins: [{name: limits.conf, contents: "[Service]\n"}]
`

const maskingSnippet = teamSnippet + "    - {name: " + timesyncd + ", mask: true}\n"

func TestRemovedSnippetLeavesNothing(t *testing.T) {
	t.Parallel()
	with := withSnippet(t, maskingSnippet)
	changed := withSnippet(t, strings.ReplaceAll(maskingSnippet, "ours", "changed"))
	without := first.config(t)

	for steps := range 12 { // each attempt is first killed after so many commands
		d := newDebian(t)
		install := func(config []byte) {
			d.steps = steps
			_ = d.Install(t.Context(), Node, config)
			d.steps = -1
			must(t, d.Install(t.Context(), Node, config))
		}
		install(without)
		before := d.state(t)

		install(with)
		for _, want := range []string{
			"agent.service: active true, enabled true", "./etc/localtime 777 /usr/share/zoneinfo/Asia/Tokyo",
			"./opt/team/etc/agent.conf 600 ", "./opt/team/cache 700 ", "./srv/shared 755 ",
			"./etc/systemd/system/agent.service.d/limits.conf 644 ", "./etc/systemd/system/timesyncd.service 777 /dev/null",
			"timesyncd.service: active false, enabled true",
		} {
			if got := d.state(t); !slices.Contains(got, want) {
				t.Fatalf("killed after %d commands, the server lacks %q:\n%s", steps, want, strings.Join(got, "\n"))
			}
		}

		install(changed)
		install(without)
		if diff := cmp.Diff(before, d.state(t)); diff != "" {
			t.Errorf("killed after %d commands (-before +after):\n%s", steps, diff)
		}
	}
}

func TestUninstallRestoresWhatSnippetsReplaced(t *testing.T) {
	t.Parallel()
	d := newDebian(t)
	before := d.state(t)
	must(t, d.Install(t.Context(), Node, withSnippet(t, maskingSnippet)))
	for range 2 {
		must(t, d.Uninstall(t.Context(), t.Output()))
	}
	if diff := cmp.Diff(before, d.state(t)); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

func TestRemovedDirectoryKeepsItsData(t *testing.T) {
	t.Parallel()
	d := newDebian(t)
	must(t, d.Install(t.Context(), Node, withSnippet(t, teamSnippet)))
	d.add(t, "/opt/team/cache/data", "")
	must(t, d.Install(t.Context(), Node, first.config(t)))
	if !d.exists("/opt/team/cache/data") || d.exists("/opt/team/etc") {
		t.Errorf("the server has:\n%s", strings.Join(d.state(t), "\n"))
	}
}

func TestUnitsRestartWithTheirSnippets(t *testing.T) {
	t.Parallel()
	const named = teamSnippet + "    - {name: " + timesyncd + "}\n"
	for name, test := range map[string]struct {
		next string
		want []string
	}{
		"nothing changes": {named, []string{"enable agent.service", "start agent.service"}},
		"a file changes": {strings.Replace(named, "inline: one", "inline: two", 1), []string{
			"stop agent.service", "disable agent.service", "enable agent.service", "restart agent.service",
			"try-restart " + timesyncd,
		}},
		"a unit is disabled": {strings.Replace(named, "enabled: true", "enabled: false", 1), []string{
			"stop agent.service", "disable agent.service", "try-restart agent.service", "try-restart " + timesyncd,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDebian(t)
			must(t, d.Install(t.Context(), Node, withSnippet(t, named)))
			d.told = nil
			must(t, d.Install(t.Context(), Node, withSnippet(t, test.next)))
			if diff := cmp.Diff(test.want, d.told); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestSnippetsThatAServerCannotTake(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "other") }))
	defer web.Close()

	for want, text := range map[string]string{
		"only a directory can replace a directory": "storage: {files: [{path: /srv/shared, contents: {inline: x}}]}",
		"unknown user no-such-user":                "storage: {directories: [{path: /srv/a, user: {name: no-such-user}}]}",
		"but verification.hash is":                 downloading(web.URL, "program"),
	} {
		d := newDebian(t)
		before := d.state(t)
		if err := d.Install(t.Context(), Node, withSnippet(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if diff := cmp.Diff(before, d.state(t)); diff != "" {
			t.Errorf("%s (-before +after):\n%s", want, diff)
		}
	}
}

func downloading(url, content string) string {
	const text = "storage: {files: [{path: /opt/agent, contents: {source: '%s', verification: {hash: sha256-%x}}}]}"
	return fmt.Sprintf(text, url, sha256.Sum256([]byte(content)))
}

func TestAFileIsDownloadedOnce(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		fmt.Fprint(w, "program")
	}))
	defer web.Close()

	d := newDebian(t)
	for range 2 {
		must(t, d.Install(t.Context(), Node, withSnippet(t, downloading(web.URL, "program"))))
	}
	if got, err := os.ReadFile(d.path("/opt/agent")); string(got) != "program" || requests.Load() != 1 {
		t.Errorf("after %d requests, the file has %q: %v", requests.Load(), got, err)
	}
}
