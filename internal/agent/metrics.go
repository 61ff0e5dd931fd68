package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/failures"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

const (
	// measureTimeout is for all units together. Prometheus waits 10 s, and should get the rest if one of them hangs.
	measureTimeout = 5 * time.Second
	// instanceTimeout is for the metrics that an instance serves itself.
	instanceTimeout = 10 * time.Second
	// maxMeasures is how many units are asked at once, and maxScrapes is how many requests are answered at once.
	maxMeasures = 4
	maxScrapes  = 32
)

// counters is the part of systemd that metrics need.
type counters interface {
	units(ctx context.Context, names []string) (map[string]unitState, error)
	restarts(ctx context.Context, unit string) (uint32, error)
}

// metrics answers requests for the metrics of the node, or of one of its instances.
type metrics struct {
	node     kind.Node
	kinds    []kind.Agent
	base     []string // units that came with the machine
	assigned func() []api.Assignment
	systemd  counters
	usage    func() (api.NodeUsage, error)
	scrapes  chan struct{} // full if there are maxScrapes
}

func (m *metrics) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case m.scrapes <- struct{}{}:
		defer func() { <-m.scrapes }()
	default:
		http.Error(w, fmt.Sprintf("%d clients already read metrics", maxScrapes), http.StatusTooManyRequests)
		return
	}
	if unit := r.URL.Query().Get("unit"); unit != "" {
		m.serveInstance(w, r, unit)
		return
	}
	var set metric.Set
	if err := m.collect(r.Context(), set.Subject()); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	set.Send(w)
}

func (m *metrics) collect(ctx context.Context, to metric.Subject) error {
	usage, err := m.usage()
	if err != nil {
		return err
	}
	addNode(to, usage)

	assignments := m.lasting()
	names := make([]string, len(assignments))
	for i, a := range assignments {
		names[i] = a.Unit
	}
	states, err := m.systemd.units(ctx, names)
	if err != nil {
		return err
	}

	var running []api.Assignment
	for _, a := range assignments {
		unit := to.With("unit", a.Unit).With("service", a.Service)
		ready := states[a.Unit].Active == "active" || states[a.Unit].Active == "reloading"
		unit.AddBool("devctl_unit_ready", "Whether the unit has started and runs.", ready)
		if ready {
			running = append(running, a)
		}
		if count, err := m.systemd.restarts(ctx, a.Unit); err == nil { // it may have just left
			unit.Add("devctl_unit_restarts_total", "Restarts after the unit has ended by itself.", float64(count))
		}
		if unitUsage, found := usage.Units[a.Unit]; found {
			unit.Add("devctl_unit_cpu_seconds_total", "Processor time of the unit.", unitUsage.CPU.Seconds())
			unit.Add("devctl_unit_memory_bytes", "Memory of the unit, without unused caches.", float64(unitUsage.Memory))
		}
	}

	m.measure(ctx, running, to)
	return nil
}

func addNode(to metric.Subject, use api.NodeUsage) {
	to.Add("devctl_node_cpu_seconds_total", "Processor time of the node.", use.CPU.Seconds())
	to.Add("devctl_node_processors", "Processors of the node.", float64(use.Processors))
	to.Add("devctl_node_memory_used_bytes", "Memory in use, without unused caches.", float64(use.Memory))
	to.Add("devctl_node_memory_size_bytes", "Memory of the node.", float64(use.MemorySize))
	for _, disk := range use.Disks {
		of := to.With("disk", disk.Name)
		of.Add("devctl_node_disk_used_bytes", "Space in use.", float64(disk.Used))
		of.Add("devctl_node_disk_size_bytes", "Space, without the part that only root may use.", float64(disk.Size))
	}
}

// lasting returns the node's units by name, without those that end. Each of these would leave new series behind.
func (m *metrics) lasting() []api.Assignment {
	all := m.assigned()
	for _, name := range m.base {
		all = append(all, api.Assignment{Unit: name})
	}
	all = slices.DeleteFunc(all, func(a api.Assignment) bool { return a.Once() || units.IsImage(a.Unit) })
	slices.SortFunc(all, func(a, b api.Assignment) int { return cmp.Compare(a.Unit, b.Unit) })
	return all
}

// measure lets the kinds ask their units.
func (m *metrics) measure(ctx context.Context, running []api.Assignment, to metric.Subject) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(maxMeasures)
	for _, a := range running {
		all.Go(func() error {
			of := to.With("unit", a.Unit)
			for _, k := range m.kinds {
				if k.Measure == nil {
					continue
				}
				if err := k.Measure(ctx, m.node, a, of); err != nil {
					of.Add("devctl_unit_unmeasured", "Exists while a unit runs and does not report its numbers.", 1)
					return fmt.Errorf("%s: %w", a.Unit, err)
				}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		m.node.Log.Warn("cannot read the metrics of a unit", "error", err, failures.OfRequest)
	}
}

// serveInstance passes on what an instance says about itself, without keeping it in memory.
func (m *metrics) serveInstance(w http.ResponseWriter, r *http.Request, unit string) {
	all := m.assigned()
	at := slices.IndexFunc(all, func(a api.Assignment) bool { return a.Unit == unit && strings.HasPrefix(a.Metrics.Path, "/") })
	if at < 0 {
		http.Error(w, fmt.Sprintf("the node has no instance %.80q of a service with x-devctl.metrics", unit), http.StatusNotFound)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), instanceTimeout)
	defer cancel()
	body, err := m.fetch(ctx, all[at])
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer body.Close()
	w.Header().Set("Content-Type", metric.ContentType)
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like the whole
	}
}

// toInstances follows no redirects, so that a service cannot send its node elsewhere.
var toInstances = &http.Transport{DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: 16 << 10}

func (m *metrics) fetch(ctx context.Context, a api.Assignment) (io.ReadCloser, error) {
	address, err := addressOf(m.node.Address, a, a.Metrics.Port)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+a.Metrics.Path, nil)
	if err != nil {
		return nil, err
	}
	req.Host = "127.0.0.1" // as for checks
	req.Header.Set("Accept", metric.ContentType+", */*;q=0.1")
	resp, err := toInstances.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%s does not answer on 0.0.0.0:%d: %w", a.Service, a.Metrics.Port, err)
	}
	if resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("%s answers the request for its metrics with status %d", a.Service, resp.StatusCode)
	}
	return resp.Body, nil
}

// restarts returns how often systemd has restarted a unit since it was last started on request.
func (s *systemd) restarts(ctx context.Context, unit string) (count uint32, err error) {
	err = s.call(ctx, "ask systemd for "+unit, func(ctx context.Context, c *dbus.Conn) error {
		property, err := c.GetServicePropertyContext(ctx, unit, "NRestarts")
		if err != nil {
			return err
		}
		return property.Value.Store(&count)
	})
	return count, err
}
