package hostnet

import (
	"testing"

	"devctl/test/poll"
)

// watch starts the script of ReplacedUnit, and waits until the node could boot. Its command creates /run/stopped.
func (m machine) watch() {
	m.sh("echo 'touch /run/ready' >/run/bin/systemd-notify; chmod +x /run/bin/systemd-notify")
	m.sh(watchCommand("touch /run/stopped"), ">/dev/null 2>&1 &")
	m.await("/run/ready")
}

func (m machine) await(file string) {
	m.t.Helper()
	poll.Until(m.t, file+" exists", func() error {
		_, err := m.run("", "test -e "+file)
		return err
	})
}

func TestReplacedServerLearnsIt(t *testing.T) {
	t.Parallel()
	lan, n := newLAN(t), network("192.0.2.0/24")
	one, two, three := lan.plug(1), lan.plug(2), lan.plug(3)
	one.serve(2379)
	two.serve(2379)
	two.try(n, server(2), server(1), server(3))
	three.try(n, server(3), server(1), server(2))
	two.watch()
	three.watch()
	three.reaches("198.18.0.12:2379")
	three.sh("test ! -e /run/stopped") // a silent server proves nothing

	replaced := server(3)
	replaced.Replaced = true
	one.try(n, server(1), server(2), replaced)
	three.await("/run/stopped")
	three.misses("198.18.0.11:2379", "198.18.0.12:2379")
	two.reaches("198.18.0.11:2379")
	two.sh("test ! -e /run/stopped")
}
