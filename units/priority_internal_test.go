package units

import (
	"strings"
	"testing"
)

func TestABusyEtcdStarvesNoHeartbeat(t *testing.T) {
	t.Parallel()
	args := NodeArgs{Works: true}
	for _, u := range []Unit{args.agent(), args.etcdGate()} {
		if !strings.Contains(u.Text, "\nCPUWeight=1000\n") {
			t.Errorf("%s has less weight than etcd:\n%s", u.Name, u.Text)
		}
	}
	if text := args.agent().Text; strings.Contains(text, "Nice=") {
		t.Errorf("commands would inherit the agent's priority:\n%s", text)
	}
}
