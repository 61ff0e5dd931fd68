package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl"
	"devctl/docs"
	"devctl/internal/base/shellwords"
	"devctl/internal/cli/manual"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud/localdriver"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/image/registry"
	"devctl/internal/ops/host"
	"devctl/internal/ops/reach"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

// realDeps returns the dependencies of the real devctl.
func realDeps(s session.Streams) *session.Session {
	local := localdriver.New()
	d := &session.Session{
		Streams: s,
		Program: programName(os.Args),
		Host:    local.Host,
		Newest:  updates.Public(),
		Trust:   host.Trust{Root: "/", Home: os.Getenv("HOME")},
		Network: reach.System{},
		Manual:  manual.Source{Pages: docs.Pages, Changelog: devctl.Changelog},
	}
	d.System = system{d}
	d.States, d.StateServers = states{d}, statestore.Of
	d.Opener = opener{d}
	d.Clouds = providers{sess: d, local: local}
	d.ImageSource = &imageSource{sess: d, registries: &registry.Client{}}
	d.Connector = connector{d}
	return d
}

// programName returns how devctl was called, so that you can paste commands from messages.
func programName(args []string) string {
	if len(args) > 0 && strings.ContainsRune(args[0], filepath.Separator) {
		return shellwords.Readable(args[0])
	}
	return "devctl"
}

// system implements session.System with the operating system.
type system struct{ sess *session.Session }

func (system) Getenv(name string) string                 { return os.Getenv(name) }
func (system) Environ() []string                         { return os.Environ() }
func (system) Now() time.Time                            { return time.Now() }
func (system) After(wait time.Duration) <-chan time.Time { return time.After(wait) }
func (s system) Checks() []host.Check                    { return s.sess.Doctor().Checks() }

// connector implements session.Connector with the real network.
type connector struct{ sess *session.Session }

func (c connector) Dial(out *stacks.Outputs) (session.Cluster, error) {
	return c.sess.DialControllers(out)
}

func (c connector) Gateway(ctx context.Context, out *stacks.Outputs) (session.Gateway, error) {
	return openGateway(ctx, c.sess, out)
}

func (connector) SSH(ctx context.Context, s remote.Session, argv []string) (int, error) {
	return remote.Exec(ctx, s, argv)
}

func (connector) AskProcessor(ctx context.Context, target string) (string, error) {
	return shell.Host{Target: target}.Script(ctx, nil, "uname -m")
}
