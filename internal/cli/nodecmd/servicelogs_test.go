package nodecmd_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

// entry returns one of the journal, as journalctl prints it.
func entry(second int, program, message string) string {
	text, _ := json.Marshal(message)
	return fmt.Sprintf(`{"__REALTIME_TIMESTAMP":"%d000000","_HOSTNAME":"w","_PID":"7","SYSLOG_IDENTIFIER":%q,"MESSAGE":%s}`+"\n", second, program, text)
}

func TestLogsOfAllServices(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	nodes := &clitest.FakeNodes{Out: map[string]string{
		"worker-1": entry(1, "app-web-1-654e8d", "GET /: 200") +
			entry(3, "app-web-1-654e8d", "panic\n  at main") +
			entry(4, "app-web-1-654e8d", `time="1970-01-01T00:00:04Z" level=warning msg="cleanup"`) +
			entry(4, "devctl", "web-1 exited with code 2 after 3s") +
			entry(5, "systemd", "Stopped\nthe unit"),
		"worker-2": "1970-01-01T00:00:00+0000 w systemd[1]: an old line\n    of systemd\n" + entry(2, "app-store-1", "saved"),
	}}
	w.Local.Exec = nodes.Exec

	const note = "devctl  | 1970-01-01T00:00:04Z web-1 exited with code 2 after 3s\n"
	for command, want := range map[string]string{
		"logs":            "web-1   | GET /: 200\nstore-1 | saved\nweb-1   | panic\nweb-1   |   at main\n" + note,
		"logs -n 1 -t":    "store-1 | 1970-01-01T00:00:02Z saved\n" + note,
		"logs -n 0 store": "",
	} {
		if got := w.Run(strings.Fields(command)...).Want(t, 0).Out; got != want {
			t.Errorf("%s prints\n%swant\n%s", command, got, want)
		}
	}
	clitest.WantWords(t, strings.Join(nodes.Calls, " "), "--unit=app-web-1.service", "--unit=app-store-1.service")
	clitest.WantWords(t, w.Run("logs", "worker-1", "web").Want(t, 0).Out, "systemd[7]: Stopped", "level=warning")
}

func TestLogsWithAnAccessFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flags       []string
		shown, left []string
	}{
		"the stack": {shown: []string{"web", "wiki-web"}, left: []string{"pr1-web", "cache_redis"}},
		"an app":    {flags: []string{"--app", "wiki"}, shown: []string{"wiki-web"}, left: []string{"web", "pr1-web"}},
		"a server":  {flags: []string{"cache_redis"}, shown: []string{"cache_redis"}, left: []string{"web"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			st := clitest.Status()
			st.Apps = []string{"wiki"}
			st.Services = []api.ServiceStatus{{Name: "web"}, {Name: "wiki-web", App: "wiki"}, {Name: "pr1-web", Environment: "pr1"}}
			w.Cluster.Statuses = []api.Status{st}
			w.Cluster.Servers = []api.RedisServerStatus{{Name: "cache"}}
			file := t.TempDir() + "/alice.json"
			w.Run("access", "grant", "alice", "--file", file).Want(t, 0)

			w.Run(append([]string{"--access", file, "logs"}, c.flags...)...).Want(t, 0, "have no output of")

			req := w.Cluster.Read[0]
			asks := func(service string) bool {
				return strings.Contains(fmt.Sprint(req.Units), " app-"+service+"-1.service")
			}
			for _, service := range c.shown {
				if !asks(service) || !req.OnlyOutput {
					t.Errorf("it does not ask for the output of %s: %+v", service, req)
				}
			}
			for _, service := range c.left {
				if asks(service) {
					t.Errorf("it asks for %s: %+v", service, req)
				}
			}
		})
	}
}

func TestLogsOfAStackWithoutServices(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Local.Exec = (&clitest.FakeNodes{}).Exec
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("logs").Want(t, 1, "stack local has no services", "next: devctl logs main-1")
}
