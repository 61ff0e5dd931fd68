package clitest

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/clouds/localcloud/localdriver"
	"devctl/internal/ops/host"
	"devctl/internal/pki"
	"devctl/stacks"
)

// fakeLocal returns the driver for local stacks, without its calls of Docker.
func fakeLocal() *driver.Driver {
	d := localdriver.New()
	d.Snapshots, d.Restorer = nil, struct{ driver.Restorer }{} // tests that restore set their own
	d.Exec = func(context.Context, string, string, process.Options) (int, error) {
		return 0, errors.New("no node answers in this test")
	}
	d.Host = &driver.Host{
		Backups: &FakeBackups{}, BackupVolume: d.Host.BackupVolume, ErrNoSupervisor: d.Host.ErrNoSupervisor,
		Preflight: func(context.Context, *stacks.Spec) []error { return nil },
		Parked:    func(context.Context, string) (bool, error) { return false, nil },
		Authority: func(_ context.Context, stack string) (pki.Pair, error) { return pki.NewAuthority(stack, Time) },
		WithData:  func(context.Context, string) ([]string, error) { return nil, nil },

		ReleaseImages: func(context.Context, string, []string) error { return nil },
		PruneServices: func(context.Context, string, func() ([]string, error)) error { return nil },
	}
	return d
}

// FakeBackups are the backups of a local stack.
type FakeBackups struct {
	All []backup.Info
	Err error // of List
}

func (f *FakeBackups) Where(stack string) string { return localdriver.New().Host.Backups.Where(stack) }

func (f *FakeBackups) List(context.Context, string) ([]backup.Info, error) { return f.All, f.Err }
func (f *FakeBackups) Remove(context.Context, string) error                { return nil }

// FakeNodes answers commands on nodes.
type FakeNodes struct {
	mu    sync.Mutex
	Calls []string
	Out   map[string]string // by node
	Code  int
	Err   map[string]error
}

func (n *FakeNodes) Exec(_ context.Context, stack, node string, o process.Options) (int, error) {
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
