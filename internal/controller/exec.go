package controller

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/base/duplex"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

// postExec connects the client to a command on a node. The connection ends with the user's access.
func (c *controller) postExec(w http.ResponseWriter, r *http.Request) error {
	var req api.ExecRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	if r.Header.Get("Upgrade") != api.ExecProtocol || certificateOf(r) == nil {
		return kind.Refuse(http.StatusBadRequest, "", "this needs a certificate, and the header Upgrade: %s", api.ExecProtocol)
	}
	user, _ := holderOf(r)
	role, err := c.roleOf(r)
	if err != nil {
		return err
	}
	command, err := s.commandFor(req, role)
	if err != nil {
		return err
	}
	node, live := s.node(req.Node)
	if !live {
		return kind.Refuse(http.StatusNotImplemented, "", "no node %.80q responds", req.Node)
	}
	agent, err := c.dialExec(r.Context(), node.Address)
	if err != nil {
		return kind.Refuse(http.StatusNotImplemented, "", "ask the agent of %s: %v", node.Name, err)
	}
	defer agent.Close()
	if err := execstream.New(agent).SendJSON(execstream.Prepare, command); err != nil {
		return err
	}
	// Viewers read this log, and the arguments may have secrets.
	c.log.Info("running a command", "user", user, "action", req.Action, "node", req.Node, "unit", req.Unit)
	if client, err := execstream.Upgrade(w); err == nil {
		duplex.Join(r.Context(), client, agent)
	}
	return nil
}

// commandFor returns what a node runs for a user with this role. An operator only reaches the stack's own services.
func (s state) commandFor(req api.ExecRequest, role api.AccessRole) (out execstream.Command, err error) {
	var service api.Service
	if (req.Action == api.ExecOnNode || len(req.Env) > 0) && role != api.Admin {
		return out, kind.Refuse(http.StatusForbidden, "Ask an admin of the stack for another role.",
			"a command on a node needs the role %s", api.Admin)
	}
	if req.Action != api.ExecOnNode {
		if service, err = s.ownService(req.Node, req.Unit); err != nil {
			return out, err
		}
	}
	out = execstream.Command{Env: req.Env, Terminal: req.Terminal}
	if out.Argv, err = units.Exec(req, service); err != nil {
		return out, kind.Refuse(http.StatusBadRequest, "", "%v", err)
	}
	if req.Action == api.ExecRun {
		out.Cancel = units.CancelOnce(req.Unit, req.Number)
	}
	return out, nil
}

// ownService returns the service from a Compose file that a unit of a node belongs to.
func (s state) ownService(node, unit string) (api.Service, error) {
	s = s.withEnvironments()
	at := slices.IndexFunc(s.assignments, func(a api.Assignment) bool {
		return a.Node == node && a.Unit == unit && a.Instance != nil && s.deployment.Service(a.Service) != nil
	})
	if at < 0 {
		return api.Service{}, kind.Refuse(http.StatusConflict, "", "%.80q on %.80q is not one of your services", unit, node)
	}
	return containers.AsAssigned(*s.deployment.Service(s.assignments[at].Service), s.assignments[at]), nil
}

// dialExec returns a connection at which the agent with this address waits for a command.
func (c *controller) dialExec(ctx context.Context, address string) (io.ReadWriteCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout-etcdTimeout) // the client must still get the error
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+agentAt(address)+api.PathExec, nil)
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {api.ExecProtocol}}
	resp, err := c.agents.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if conn, upgraded := resp.Body.(io.ReadWriteCloser); upgraded {
		return conn, nil
	}
	defer resp.Body.Close()
	if resp.StatusCode < http.StatusTooManyRequests {
		return nil, errors.New("it runs an older devctl")
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return nil, errors.Join(errors.New(strings.TrimSpace(string(text))), err)
}
