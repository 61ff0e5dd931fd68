package cli

import (
	"context"
	"strings"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/ops"
)

// configWatch is a cluster whose status marks outdated nodes: those with an older machine configuration than the
// stack's.
type configWatch struct {
	cluster
	d       *deps
	stack   string
	configs map[api.Role]string // hashes from the outputs
	read    time.Time           // when the outputs were read
}

// configsAge is how old the outputs may get before they are read again. Another run of up may change them.
const configsAge = 10 * time.Second

// Status returns the controllers' status with outdated nodes marked.
func (c *configWatch) Status(ctx context.Context) (api.Status, error) {
	st, err := c.cluster.Status(ctx)
	if err != nil {
		return st, err
	}
	ops.MarkOutdated(&st, c.configs)
	if len(ops.Outdated(st.Nodes)) == 0 || c.d.now().Sub(c.read) < configsAge {
		return st, nil
	}
	c.read = c.d.now()
	if out, err := c.d.outputs(ctx, c.stack); err == nil { // keep the old ones on an error
		c.configs = out.Configs
		ops.MarkOutdated(&st, c.configs)
	}
	return st, nil
}

// renewal says how to replace outdated nodes, one line for each way.
func renewal(d *deps, provider string, nodes []api.NodeStatus) []string {
	var workers, slots []string
	for _, n := range nodes {
		switch {
		case !n.Outdated:
		case n.Role == api.RoleWorker:
			workers = append(workers, n.Name)
		default:
			slots = append(slots, n.Name)
		}
	}
	var lines []string
	switch cloud := facts.Of(provider); {
	case cloud.Slots:
		if len(workers) > 0 {
			lines = append(lines, strings.Join(workers, ", ")+": "+cloud.Replacer+" replaces them now, new ones first")
		}
		if len(slots) > 0 {
			lines = append(lines, strings.Join(slots, ", ")+": "+d.command("roll")+" replaces them one by one; "+cloud.Title+" never does by itself")
		}
	case api.Platform(provider).Cloud():
		if len(workers) > 0 {
			lines = append(lines, strings.Join(workers, ", ")+": "+cloud.Replacer+" replaces them now")
		}
		if len(slots) > 0 {
			lines = append(lines, strings.Join(slots, ", ")+": "+d.command("up --allow-replace "+slots[0])+" replaces one; continue with the next when "+d.command("status")+" says healthy")
		}
	default:
		if all := append(slots, workers...); len(all) > 0 {
			lines = append(lines, d.command("up")+" replaces them one by one")
		}
	}
	return lines
}
