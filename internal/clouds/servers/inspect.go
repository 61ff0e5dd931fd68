package servers

import (
	"context"
	_ "embed"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
)

//go:embed inspect.sh
var inspectScript string

// report is what a server says about itself.
type report struct {
	url.Values
	asked, answered time.Time
	err             error
}

func parseReport(text string) report {
	r := report{Values: url.Values{}}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, "=")
		r.Add(key, strings.TrimSpace(value))
	}
	return r
}

// inspect asks a server once for all runs of the engine in a command, because each wait for a dead one is long.
func (c *Cloud) inspect(ctx context.Context, target string) report {
	if known, found := c.reports.Load(target); found {
		return known.(report)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, shell.ErrUnreachable)
	defer cancel()
	asked := time.Now()
	text, err := shell.Host{Target: target}.Script(ctx, nil, inspectScript, install.Dir)
	r := parseReport(text)
	r.asked, r.answered, r.err = asked, time.Now(), err
	c.reports.Store(target, r)
	return r
}

// inspectAll returns the reports by name.
func (c *Cloud) inspectAll(ctx context.Context, servers []Server) map[string]report {
	var asking sync.WaitGroup
	for _, s := range servers {
		asking.Go(func() { c.inspect(ctx, s.SSH) })
	}
	asking.Wait()
	reports := map[string]report{}
	for _, s := range servers {
		reports[s.Name] = c.inspect(ctx, s.SSH)
	}
	return reports
}

func (r report) away() bool { return errors.Is(r.err, shell.ErrUnreachable) }

func (r report) has(feature string) bool { return slices.Contains(r.Values["has"], feature) }

func (r report) number(key string) int64 {
	n, _ := strconv.ParseInt(r.Get(key), 10, 64) // 0 fails all checks
	return n
}

// runs reports whether the machine has this installation.
func (r report) runs(stackID string, s Server) bool {
	return r.Get("STACK_ID") == stackID && r.Get("NODE") == s.Name && r.Get("MACHINE") == s.Machine
}

// Parts of Applied, as a server records them.
const (
	partNetwork = "network"
	partImages  = "images"
	partNode    = "node"
)

func (r report) applied() Applied {
	return Applied{Network: r.Get(partNetwork), Images: r.Get(partImages), Node: r.Get(partNode)}
}
