package aftermath

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

func TestWhichWarningsStillRepeat(t *testing.T) {
	t.Parallel()
	const now = 1_800_000_000
	const retry = `devctld[71]: level=WARN msg="cannot end a first start, retrying" error="try %d: read-only file system"`
	for name, c := range map[string]struct {
		line    string
		ago     []float64 // in seconds
		repeats bool
	}{
		"none":                      {},
		"each second":               {retry, []float64{3.5, 2.5, 1.5, 0.5}, true},
		"many times a second":       {retry, []float64{2.4, 2.2, 1.6, 1.2, 0.4, 0.2}, true},
		"with a random backoff":     {retry, []float64{10, 7.5, 5}, true},
		"as the logger limits it":   {retry, []float64{21, 20, 19, 11, 10, 9}, true},
		"twice a minute":            {retry, []float64{89, 59, 29}, true},
		"an error of one word":      {"devctld[7%d]: level=ERROR msg=stopped", []float64{5, 3, 1}, true},
		"its fault has ended":       {retry, []float64{18, 17, 16, 15}, false},
		"only twice":                {retry, []float64{2, 1}, false},
		"for many units at once":    {retry, []float64{0.4, 0.3, 0.2, 0.1}, false},
		"once in each of 3 faults":  {retry, []float64{100, 50, 1}, false},
		"twice in the second fault": {retry, []float64{28, 3, 1}, false},
		"other messages":            {`devctld[71]: level=WARN msg="failure %d"`, []float64{3, 2, 1}, false},
		"in the line of a service":  {"app-web-1[9]: request %d: level=WARN msg=slow", []float64{3, 2, 1}, false},
		"once on each of 3 daemons": {"daemon-%d[9]: level=WARN msg=stopped", []float64{3, 2, 1}, false},
	} {
		journal := fmt.Sprintln(now)
		for i, ago := range c.ago {
			journal += fmt.Sprintf("%f %s\n", now-ago, fmt.Sprintf(c.line, i))
		}
		if err := checkJournal(journal); (err != nil) != c.repeats {
			t.Errorf("%s: got %v for\n%s", name, err, journal)
		}
	}
}

func TestWhatMustReturnAfterAPowerCut(t *testing.T) {
	t.Parallel()
	restarted := time.Now()
	status := func() api.Status {
		return api.Status{
			Nodes:      []api.NodeStatus{{Name: "worker-1", ID: "first", LastHeartbeat: restarted.Add(time.Second)}},
			Services:   []api.ServiceStatus{{Name: "db", Instances: 1, Ready: 1}},
			Conditions: api.Conditions{api.CodeServiceDown.Of("broken", "the test has broken it")},
		}
	}
	add := func(c api.Condition) func(*api.Status) {
		return func(st *api.Status) { st.Conditions = append(st.Conditions, c) }
	}

	for name, c := range map[string]struct {
		change func(*api.Status)
		want   string
	}{
		"all is as before":      {func(*api.Status) {}, ""},
		"the address has moved": {add(api.CodeEndpointFlapping.Of("", "it moves")), ""},
		"an old heartbeat":      {func(st *api.Status) { st.Nodes[0].LastHeartbeat = restarted }, "worker-1 is not back"},
		"another machine":       {func(st *api.Status) { st.Nodes[0].ID = "second" }, "worker-1 is not back"},
		"a database stays down": {add(api.CodeServiceDown.Of("db", "db is down")), "db is down"},
		"it is not ready yet":   {func(st *api.Status) { st.Services[0].Ready = 0 }, "service db"},
	} {
		now := status()
		c.change(&now)
		err := checkReturned(status(), now, restarted)
		if (err != nil) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
