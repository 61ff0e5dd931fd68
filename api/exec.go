package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// PathExec takes a POST with an ExecRequest, and upgrades the connection to ExecProtocol. The status is 501 if the
// node's agent is too old or does not answer.
const PathExec = "/v1/exec"

// ExecProtocol carries the streams and the exit code of a command.
const ExecProtocol = "devctl-exec"

// ExecAction is what an ExecRequest does. ExecOnNode needs an admin, and the others an operator.
type ExecAction string

// The actions, with the fields that they use.
const (
	ExecOnNode   ExecAction = "node"     // runs Argv with Env as root
	ExecEnter    ExecAction = "enter"    // runs Argv as User in the container of Unit
	ExecRun      ExecAction = "run"      // runs Argv in a new container like that of Unit, which has the Number
	ExecCancel   ExecAction = "cancel"   // ends that container
	ExecUpload   ExecAction = "upload"   // copies Name from an archive to Path in the container of Unit
	ExecDownload ExecAction = "download" // prints an archive of Path
)

// ExecRequest is a command on a node.
type ExecRequest struct {
	Action   ExecAction `json:"action"`
	Node     string     `json:"node"`
	Unit     string     `json:"unit,omitempty"`
	Argv     []string   `json:"argv,omitempty"`
	Env      []string   `json:"env,omitempty"` // NAME=VALUE
	User     string     `json:"user,omitempty"`
	Number   uint16     `json:"number,omitempty"`
	Name     string     `json:"name,omitempty"`
	Path     string     `json:"path,omitempty"`
	Terminal bool       `json:"terminal,omitempty"`
}

// Exec connects to a command. The command only starts with the client's first message, so no retry runs it twice. ctx
// only limits the time to connect.
func (c *Client) Exec(ctx context.Context, command ExecRequest) (io.ReadWriteCloser, error) {
	body, _ := json.Marshal(command) // it is plain data
	return c.upgrade(ctx, http.MethodPost, PathExec, ExecProtocol, body)
}

// upgrade sends a request, and returns its connection for another protocol. body is JSON, or nil.
func (c *Client) upgrade(ctx context.Context, method, path, protocol string, body []byte) (conn io.ReadWriteCloser, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	err = c.try(ctx, func(endpoint string) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, method, "https://"+endpoint+path, bytes.NewReader(body))
		if err != nil {
			return err
		}
		req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {protocol}, "Content-Type": {"application/json"}}
		resp, err := c.do(req, http.StatusSwitchingProtocols)
		if err != nil {
			return err
		}
		var upgraded bool
		if conn, upgraded = resp.Body.(io.ReadWriteCloser); !upgraded {
			resp.Body.Close()
			return fmt.Errorf("%s did not upgrade the connection", endpoint)
		}
		return nil
	})
	return conn, err
}
