package units

import "slices"

// Client is a container in which a user runs the client of a server. The user chooses its programs, so it gets no more
// than a container of a service: its own network behind their firewall, and none of the server's files.
type Client struct {
	Unit   string // of the server
	Number uint16 // as for Once
	Image  string
	// Firewall are the rules for containers. The node may have no service that has loaded them.
	Firewall string
	// Variables are the names of those that it takes from the command's environment, where other users cannot see them.
	Variables []string
	Volumes   []string // as podman expects them
	Terminal  bool
}

// Command returns what a node runs as root to start argv in the container. CancelOnce ends it.
func (c Client) Command(argv []string) []string {
	out := []string{
		"/bin/sh", "-ec", nft + ` "$0"; exec "$@"`, c.Firewall,
		Podman, "run", "--rm", "--interactive", "--pull=never", "--cgroups=disabled", "--log-driver=none",
		"--oom-score-adj=" + oomScore, "--stop-timeout=1", "--name=" + onceName(c.Unit, c.Number),
	}

	if c.Terminal {
		out = append(out, "--tty")
	}
	for _, name := range c.Variables {
		out = append(out, "--env="+name)
	}
	for _, volume := range c.Volumes {
		out = append(out, "--volume="+volume)
	}
	return slices.Concat(out, Confinement(), []string{"--entrypoint=/usr/bin/env", c.Image}, argv)
}
