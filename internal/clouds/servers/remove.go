package servers

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers/install"
)

// Destroy removes devctl and the stack's data from all servers. It changes nothing unless all in the spec answer.
func (c *Cloud) Destroy(ctx context.Context, stackID string, installed []Server, log func(string)) error {
	defer c.reports.Clear()
	reports := c.inspectAll(ctx, installed)
	for _, s := range installed {
		wanted := c.Targets[s.Name] == s.SSH || len(c.Targets) == 0 // without a spec, nothing says that it is lost
		if err := reports[s.Name].err; err != nil && wanted && !c.ForgetLost {
			return fmt.Errorf("%s: %w; if it is lost, add --forget-lost", s.Name, err)
		}
	}
	return together(ctx, installed, func(ctx context.Context, s Server) error {
		if moved := c.retarget(s); c.inspect(ctx, moved.SSH).runs(stackID, s) {
			s = moved
		}
		return c.release(ctx, stackID, s, log)
	})
}

// Sweep uninstalls the stack from those of the Targets that its state lacks.
func (c *Cloud) Sweep(ctx context.Context, stackID string, installed []Server) error {
	var strays []Server
	for name, target := range c.Targets {
		r := c.inspect(ctx, target)
		s := Server{Name: name, SSH: target, Machine: r.owner.machine}
		if r.runs(stackID, s) && !slices.ContainsFunc(installed, s.is) {
			strays = append(strays, s)
		}
	}
	return together(ctx, strays, func(ctx context.Context, s Server) error {
		return c.release(ctx, stackID, s, func(string) {})
	})
}

// CheckGone returns an error if a stack still runs on servers that answer. Without its state, Destroy finds none.
func (c *Cloud) CheckGone(ctx context.Context, servers []Server) error {
	reports := c.inspectAll(ctx, servers)
	running := lists.Filter(servers, func(s Server) bool { return reports[s.Name].owner.stack == s.Stack })
	if len(running) == 0 {
		return ctx.Err()
	}
	return fmt.Errorf("a stack named %q still runs on %s, with another state: %s",
		running[0].Stack, names(running), importState)
}

// retarget returns a server of the state with its SSH target in the spec.
func (c *Cloud) retarget(s Server) Server {
	s.SSH = cmp.Or(c.Targets[s.Name], s.SSH)
	return s
}

// An installation may have stopped before it had the daemon.
const uninstallScript = lock + `if [ -x ` + api.Daemon + ` ]; then ` + api.Daemon + ` uninstall --yes; fi
rm -rf ` + install.Dir + ` ` + api.Daemon + `.new`

// release uninstalls a node. It leaves a machine alone that has become something else.
func (c *Cloud) release(ctx context.Context, stackID string, s Server, log func(string)) error {
	switch r := c.inspect(ctx, s.SSH); {
	case r.err != nil:
		c.Warn("%s does not answer, so it keeps the data and keys of %s. If it comes back, run `devctld uninstall` on it. "+
			"If others may get its disk, run `devctl ca rotate` and `devctl secrets rotate`.", s.SSH, s.Name)
	case r.runs(stackID, s):
		kept, err := s.Host().Script(ctx, nil, uninstallScript)
		if err != nil {
			return fmt.Errorf("uninstall: %w", err)
		}
		if kept != "" {
			c.Warn("%s: %s", s.SSH, kept)
		}
	}
	log(s.Name + ": removed")
	return ctx.Err()
}
