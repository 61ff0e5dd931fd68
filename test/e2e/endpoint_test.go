package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// knocking returns an operation that sends PING to the endpoint over a new connection. Redis answers that it needs a
// password, which is enough. The operation fails if the answer takes longer than 100 ms.
func knocking(ep api.EndpointStatus) func(context.Context, int) error {
	const patience = 100 * time.Millisecond
	return func(context.Context, int) error {
		c, err := net.DialTimeout("tcp", net.JoinHostPort(ep.Address, strconv.Itoa(ep.Port)), patience)
		if err != nil {
			return errors.New("no connection")
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(patience))
		answer := make([]byte, 64)
		_, _ = c.Write([]byte("PING\r\n"))
		if n, _ := c.Read(answer); !strings.HasPrefix(string(answer[:n]), "-NOAUTH") {
			return errors.New("no answer")
		}
		return nil
	}
}

// holders returns the workers that have the virtual IP on an interface.
func holders(st api.Status) []string {
	var names []string
	for _, n := range st.Nodes {
		if n.Role != api.RoleWorker {
			continue
		}
		addresses, _ := exec.Command("docker", "exec", n.ID, "ip", "-oneline", "address", "show").Output() // empty if the node is not running
		if strings.Contains(string(addresses), " "+st.Endpoint.Address+"/") {
			names = append(names, n.Name)
		}
	}
	return names
}

// oneHolder waits until exactly one worker has the virtual IP, and the status names that worker.
func (s *stack) oneHolder(t *testing.T) {
	t.Helper()
	s.waitStatus(t, "one worker has the virtual IP", func(st api.Status) error {
		if names := holders(st); !slices.Equal(names, []string{st.Endpoint.Holder}) {
			return fmt.Errorf("it is on %v, and %s says that it has it", names, st.Endpoint.Holder)
		}
		return nil
	})
}
