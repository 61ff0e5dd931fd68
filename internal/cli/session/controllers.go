package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/user"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Cluster is the part of the controllers' API that the commands use.
type Cluster interface {
	ops.Controllers
	AlarmAPI
	SetMaintenanceMode(ctx context.Context, req api.MaintenanceModeRequest) (api.MaintenanceMode, error)
	MaintenanceMode(ctx context.Context) (api.MaintenanceMode, error)
	Mark(ctx context.Context, req api.MarkRequest) error
	Logs(ctx context.Context, req api.LogsRequest, w io.Writer) error
	Forward(ctx context.Context, to api.ForwardRequest) (io.ReadWriteCloser, error)
	Exec(ctx context.Context, command api.ExecRequest) (io.ReadWriteCloser, error)
	Relay(ctx context.Context, method, uri string, body []byte) (*http.Response, error)
	Access(ctx context.Context) ([]api.Access, error)
	Revoke(ctx context.Context, name string, renew bool) error
	LoginLink(ctx context.Context, req api.LinkRequest) (api.Link, error)
	Logout(ctx context.Context, req api.LogoutRequest) (api.LogoutResponse, error)
	Health(ctx context.Context) (api.Health, error)
	Usage(ctx context.Context) (map[string]api.NodeUsage, error)
	Inventory(ctx context.Context) (api.Inventory, error)
	Uptimes(ctx context.Context, service string) (map[string]api.Uptimes, error)
	VolumeSizes(ctx context.Context) (map[string]api.VolumeSizes, error)
	Metrics(ctx context.Context, node, unit string) (io.ReadCloser, error)
}

// Reach connects to the controllers of a stack that is up. It also returns the stack's outputs.
func (s *Session) Reach(ctx context.Context, stack string) (Cluster, *stacks.Outputs, error) {
	out, err := s.Outputs(ctx, stack)
	if err != nil {
		return nil, nil, err
	}
	c, err := s.Dial(out)
	return c, out, err
}

// Stack returns the stack that the controllers manage, for operations on it. They use the progress that is shown.
func (s *Session) Stack(c Cluster) ops.Stack {
	return ops.Stack{Name: s.Global.Stack, API: c, After: s.After, Say: s.Say, Show: s.shown}
}

// Connected connects to the controllers of a stack that is up, for operations on it.
func (s *Session) Connected(out *stacks.Outputs) (ops.Stack, error) {
	c, err := s.Dial(out)
	return s.Stack(c), err
}

// Last returns a stack as its last update has left it.
func (s *Session) Last(stack string) ops.Last {
	return ops.Last{Outputs: func(ctx context.Context) (*stacks.Outputs, error) { return ReadOutputs(ctx, s, stack) }, Connect: s.Connected}
}

// Controllers connects to the controllers of the selected stack, or of the stack that the file of --access is for. It also
// returns the stack's outputs, or the few that are in the file.
func (s *Session) Controllers(ctx context.Context) (Cluster, *stacks.Outputs, error) {
	if s.Global.Access != "" {
		out := s.Access.Outputs()
		c, err := s.Dial(out)
		return c, out, err
	}
	spec, err := s.Spec()
	if err != nil {
		return nil, nil, err
	}
	return s.Reach(ctx, spec.Stack)
}

// WithControllers calls use while it is connected to these controllers.
func (s *Session) WithControllers(ctx context.Context, use func(Cluster, *stacks.Outputs) error) error {
	c, out, err := s.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c, out)
}

// WithStack connects to these controllers, and shows the progress of use.
func (s *Session) WithStack(ctx context.Context, use func(ops.Stack, *stacks.Outputs) error) error {
	return s.WithControllers(ctx, func(c Cluster, out *stacks.Outputs) error {
		defer s.Display().Close()
		return use(s.Stack(c), out)
	})
}

// Connect is Controllers for commands that show the status. It marks outdated nodes.
func (s *Session) Connect(ctx context.Context) (Cluster, error) {
	c, out, err := s.Controllers(ctx)
	if err != nil || s.Global.Access != "" {
		return c, err
	}
	return &configWatch{Cluster: c, sess: s, stack: s.Global.Stack, configs: out.Configs, read: s.Now()}, nil
}

// configWatch is a cluster whose status marks outdated nodes: those with an older machine configuration than the
// stack's.
type configWatch struct {
	Cluster
	sess    *Session
	stack   string
	configs map[api.Role]string // hashes from the outputs
	read    time.Time           // when the outputs were read
}

// ConfigsAge is how old the outputs may get before they are read again. Another run of up may change them.
const ConfigsAge = 10 * time.Second

// Status returns the controllers' status with outdated nodes marked.
func (c *configWatch) Status(ctx context.Context) (api.Status, error) {
	st, err := c.Cluster.Status(ctx)
	if err != nil {
		return st, err
	}
	ops.MarkOutdated(&st, c.configs)
	if len(ops.Outdated(st.Nodes)) == 0 || c.sess.Now().Sub(c.read) < ConfigsAge {
		return st, nil
	}
	c.read = c.sess.Now()
	if out, err := c.sess.Outputs(ctx, c.stack); err == nil { // keep the old ones on an error
		c.configs = out.Configs
		ops.MarkOutdated(&st, c.configs)
	}
	return st, nil
}

// AskStatus asks the controllers once.
func AskStatus(ctx context.Context, s *Session, c Cluster) (api.Status, error) {
	st, err := s.Stack(c).Status(ctx)
	if next, ok := errors.AsType[*ops.NextError](err); ok && s.Global.Access != "" {
		return st, next.Err // the next commands need more than the access of a user
	}
	return st, err
}

// caller says who runs which command. Events contain it.
func (s *Session) caller() string {
	name := "somebody"
	if who, err := user.Current(); err == nil {
		name = who.Username
	}
	host := "an unknown machine"
	if known, err := os.Hostname(); err == nil {
		host = known
	}
	return fmt.Sprintf("%s on %s, %s", name, host, s.Running)
}

// DialControllers connects with the certificate in the outputs. It is the stack's admin, unless it is from --access.
func (s *Session) DialControllers(o *stacks.Outputs) (Cluster, error) {
	c, err := o.Client()
	if err != nil {
		return nil, fmt.Errorf("read the stack's admin certificate: %w", err)
	}
	c.Caller = s.caller()
	c.App = s.Global.App
	return s.throughGateway(c, o)
}

// AlarmAPI is the part of a Cluster for alarms.
type AlarmAPI interface {
	Alarms(ctx context.Context) (api.Alarms, error)
	Silence(ctx context.Context, req api.SilenceRequest) (api.Silence, error)
	EndSilence(ctx context.Context, id string) error
	TestAlarm(ctx context.Context) (api.TestAlarmResponse, error)
	Shrink(ctx context.Context, service string) error
}
