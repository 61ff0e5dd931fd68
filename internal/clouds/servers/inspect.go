package servers

import (
	"context"
	_ "embed"
	"sync"
	"time"

	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/network/hostnet"
)

//go:embed inspect.sh
var inspectScript string

// inspect asks a server once for all runs of the engine in a command, because each wait for a dead one is long.
func (c *Cloud) inspect(ctx context.Context, target string) report {
	if known, found := c.reports.Load(target); found {
		return known.(report)
	}
	r := inspectNow(ctx, target)
	c.reports.Store(target, r)
	return r
}

func inspectNow(ctx context.Context, target string) report {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, shell.ErrUnreachable)
	defer cancel()
	asked := time.Now()
	text, err := shell.Host{Target: target}.Script(ctx, nil, inspectScript, install.Dir, hostnet.ConfirmedFile)
	r := parseReport(text)
	r.asked, r.answered, r.err = asked, time.Now(), err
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
