package clitest

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"devctl/internal/backup"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/ops/host"
)

type FakeBackups struct {
	session.LocalBackups
	All []backup.Info
}

func (f *FakeBackups) List(context.Context, string) ([]backup.Info, error) { return f.All, nil }
func (f *FakeBackups) Remove(context.Context, string) error                { return nil }

// FakeNodes answers commands on nodes.
type FakeNodes struct {
	mu    sync.Mutex
	Calls []string
	Out   map[string]string // by node
	Code  int
	Err   map[string]error
}

func (n *FakeNodes) Exec(_ context.Context, stack, node string, o localcloud.ExecOptions) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Calls = append(n.Calls, stack+"/"+node+": "+strings.Join(o.Argv, " "))
	if o.Stdin != nil && !o.TTY {
		_, _ = io.Copy(o.Stdout, o.Stdin)
	}
	_, _ = io.WriteString(o.Stdout, n.Out[node])
	return n.Code, n.Err[node]
}

// Check runs one check of doctor.
func (w *World) Check(name string) host.Finding {
	all := w.Session.Doctor().Checks()
	return all[slices.IndexFunc(all, func(c host.Check) bool { return c.Name == name })].Run(w.T.Context())
}
