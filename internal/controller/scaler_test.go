package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/size"
)

// startMeasured starts a worker with 1000 MiB. Each instance of web on it uses the given percentage of a processor.
func startMeasured(t *testing.T, c *cluster, id api.Identity, percent, readings *atomic.Int64) *testAgent {
	cert, _ := c.join(id)
	a := startAgent(t, c, id, cert)
	a.memory.Store(1000 << 20)
	u := api.NodeUsage{Processors: 1, Units: map[string]api.Usage{}}
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		a.mu.Lock()
		defer a.mu.Unlock()
		u.Uptime += 100 * time.Second
		for unit := range a.runs {
			if used := time.Duration(percent.Load()) * time.Second; strings.HasPrefix(unit, "app-web-") {
				u.CPU, u.Units[unit] = u.CPU+used, api.Usage{CPU: u.Units[unit].CPU + used}
			}
		}
		readings.Add(1)
		_ = json.NewEncoder(w).Encode(u)
	}))
	srv.Listener.Close()
	var err error
	if srv.Listener, err = net.Listen("tcp", net.JoinHostPort(id.Address, strconv.Itoa(api.AgentPort))); err != nil {
		t.Fatal(err)
	}
	if srv.TLS, err = pki.ServerTLS(c.ca.Cert, cert); err != nil {
		t.Fatal(err)
	}
	srv.StartTLS()
	t.Cleanup(srv.Close)
	return a
}

func TestFollowLoad(t *testing.T) {
	t.Parallel()
	size.Long(t, "two stacks grow, get a new leader and shrink")
	for name, format := range map[string]string{"local": "worker-%d", "cloud": "worker-%05d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, d, network := newCluster(t, 1), controllertest.Deployment(0, 3), 1+rand.IntN(250)
			others, group := d.Nodes, &controllertest.Workers{Wanted: 2}
			var workers []api.Identity
			for n := 1; n <= 3; n++ {
				workers = append(workers, api.Identity{Stack: controllertest.Stack, Name: fmt.Sprintf(format, n), Role: api.RoleWorker, Zone: "a", Address: fmt.Sprintf("127.0.%d.%d", network, 4*len(format)+n)})
			}
			if name == "cloud" {
				c.workers, d.Workers = group, &api.ElasticWorkers{Network: "127.0.0.0/8", Min: 2}
			} else {
				d.Nodes, d.Spares = slices.Concat(d.Nodes, workers[:2]), workers[2:]
			}
			d.Autoscale = &api.Autoscale{Min: 2, Max: 3, CPU: 70, DownAfter: 1}
			d.Services = []api.Service{{Name: "web", Image: "web:1", Instances: 2, Autoscale: &api.Autoscale{Min: 2, Max: 3, CPU: 20, DownAfter: 1}}}
			stop, root := c.control(1, wholeRedis()), c.etcd(c.load("controller"))
			deploy := func() {
				if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
					t.Fatal(err)
				}
			}
			var percent, readings atomic.Int64
			boot := func(id api.Identity) *testAgent {
				group.Mu.Lock()
				group.IDs = append(group.IDs, "machine-of-"+id.Name)
				group.Mu.Unlock()
				return startMeasured(t, c, id, &percent, &readings)
			}
			// reach waits for a number of wanted workers, and of instances on each worker.
			reach := func(wanted int, instances ...int) {
				t.Helper()
				poll.Until(t, fmt.Sprint(wanted, " workers with ", instances), func() error {
					s, err := (&store.Store{Etcd: root}).Read(t.Context())
					_, have, _ := group.Machines(t.Context())
					got := make([]int, 3)
					for _, a := range s.Assignments {
						if a.Service == "web" {
							got[slices.IndexFunc(workers, func(w api.Identity) bool { return w.Name == a.Node })]++
						}
					}
					if have += len(s.Spares); err != nil || have != wanted || !slices.Equal(got, instances) || s.Told.Settled != s.Deployed {
						return fmt.Errorf("%d with %v, after %+v: %v", have, got, s.Scaling, err)
					}
					return nil
				})
			}
			floor := func(count int) {
				if answer, err := c.admin().Workers(t.Context(), api.WorkersRequest{Count: count}); err != nil || !answer.Minimum {
					t.Fatalf("scale to %d: %+v, %v", count, answer, err)
				}
			}
			deploy()
			startAgents(t, c, others)
			boot(workers[0])
			boot(workers[1])
			reach(2, 1, 1, 0)
			percent.Store(45)
			reach(3, 2, 1, 0)
			third := boot(workers[2])
			reach(3, 1, 1, 1)

			stop()
			c.control(1, wholeRedis())
			d.Services[0].Image = "web:2"
			deploy()
			reach(3, 1, 1, 1)
			floor(3)
			percent.Store(1)
			reach(3, 1, 1, 0)
			revision := func() int64 {
				_, revision, _, _ := discovery.GetRaw(t.Context(), root, discovery.ScalingKey)
				return revision
			}
			before, until := revision(), readings.Load()+30
			poll.Until(t, "ten more rounds", func() error {
				if readings.Load() < until {
					return fmt.Errorf("%d of %d readings", readings.Load(), until)
				}
				return nil
			})
			if revision() != before {
				t.Error("measurements were written to etcd, or the floor did not hold")
			}
			floor(2)
			reach(2, 1, 1, 0)
			third.stop()

			var told []string
			ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
			defer cancel()
			_ = c.admin().Events(ctx, 0, func(e api.Event) error {
				if what, _, _ := strings.Cut(e.Message, ":"); strings.HasPrefix(what, "web scales") || strings.HasPrefix(what, "workers ") {
					told = append(told, what)
				}
				if strings.HasPrefix(e.Message, "workers shrink") {
					cancel()
				}
				return nil
			})
			if want := []string{"web scales from 2 to 3", "workers grow from 2 to 3", "web scales from 3 to 2", "workers shrink from 3 to 2"}; !slices.Equal(told, want) {
				t.Errorf("the events are %q, want %q", told, want)
			}
			if st, err := c.admin().Status(t.Context()); err != nil || len(st.Scaling) != 2 || !strings.Contains(st.Scaling[1].Last, "its processor use is 1%") {
				t.Errorf("the status has %+v: %v", st.Scaling, err)
			}
			if history, err := c.admin().Releases(t.Context()); err != nil || len(history.Releases) != 2 {
				t.Errorf("the history of two deployments is %+v: %v", history, err)
			}
			if use, err := c.admin().Usage(t.Context()); err != nil || use[workers[0].Name].Units["app-web-1.service"].CPU == 0 {
				t.Errorf("the use is %+v: %v", use, err)
			}
		})
	}
}
