package units

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Container is the podman container of one of devctl's own services. It uses the node's network. Paths inside and
// outside the container are equal, so a path in a config file always has the same meaning.
type Container struct {
	Image      string   // reference of a local image; units never pull images
	Entrypoint string   // program in the image
	Args       []string // its arguments, each of which arrives as it is
	Hostname   string   // or "" for that of the node
	EnvFile    string   // file with its environment, written before each start, or ""
	Reads      []string // paths mounted read-only
	Writes     []string // paths mounted writable
	Volumes    []string // other mounts, as podman expects them
	// Capabilities are the only capabilities that it keeps. The root file system is read-only.
	Capabilities []string
	// Notifies is set if the program itself sends READY=1 when it serves. Otherwise the unit is active as soon as the
	// program runs.
	Notifies bool
	// Grace is how many seconds the program has to stop before it is killed.
	Grace int

	expands bool // Args are a Command
}

// Podman has the same path on Debian and Fedora CoreOS.
const Podman = "/usr/bin/podman"

const podmanRunManual = "https://docs.podman.io/en/latest/markdown/podman-run.1.html"

// Service returns the service that runs the container. The caller adds the specific settings.
func (c Container) Service() Service {
	args := c.Args
	if !c.expands {
		args = lists.Map(args, argument)
	}
	return run(c.options(), c.Image, args, c.Grace)
}

func (c Container) options() options {
	sdnotify := "conmon"
	if c.Notifies {
		// With podman 4.3, conmon forwards READY=1 and podman does not wait for it. `podman ps` and `podman exec`
		// therefore work even on a node whose etcd has no quorum yet.
		sdnotify = "container"
	}
	out := options{"--network=host", "--cgroups=" + cgroups, "--sdnotify=" + sdnotify, "--log-driver=passthrough"}

	out = append(out, Confinement()...)
	out.add("--cap-add", c.Capabilities...)
	out.add("--stop-signal", "SIGTERM")
	out.add("--stop-timeout", strconv.Itoa(c.Grace))
	if c.Hostname != "" {
		out.add("--hostname", c.Hostname)
	}
	if c.EnvFile != "" {
		out.add("--env-file", c.EnvFile)
	}

	for _, path := range c.Reads {
		out.add("--volume", path+":"+path+":ro")
	}
	for _, path := range c.Writes {
		out.add("--volume", path+":"+path)
	}
	out.add("--volume", c.Volumes...)
	out.add("--entrypoint", c.Entrypoint)
	return out
}

// argument is quoted with single quotes where they do, so that scripts stay readable.
func argument(word string) string {
	if quoted(word) == word || strings.ContainsAny(word, `'\`) || strings.ContainsFunc(word, unicode.IsControl) {
		return quoted(word)
	}
	return "'" + literal(word) + "'"
}

// cgroups is podman's cgroup mode: "split" on cgroup v2. On v1, a nested podman cannot create cgroups, so the program
// stays in the unit's.
const cgroups = "${PODMAN_CGROUPS}"

// run returns a service that runs a container with podman. grace is how many seconds the program has to stop.
//
// The main process is conmon, not podman. To save memory, podman exits after it has started the container (--detach).
// If the container stops, systemd notices it and restarts the container. The journal gets the container's output.
func run(options []string, image string, args []string, grace int) Service {
	return Service{
		wants:            []string{"network-online.target", setupUnit},
		kind:             "notify",
		notifyAccess:     "all", // conmon or the program in it
		delegate:         true,
		killMode:         "mixed",
		environmentFiles: []string{api.PlatformEnvFile},
		Start:            podmanRun(append([]string{"--detach", "--pull=never"}, options...), image, args),
		stop:             Command{Podman, "stop", "--ignore", "%N"},
		// After a kill -9 of conmon, the container's mounts still exist.
		stopPost:    Command{Podman, "rm", "--force", "--ignore", "%N"},
		restart:     "always",
		stopTimeout: fmt.Sprint(grace + 15),
	}
}

// podmanRun returns the command that starts the unit's container.
func podmanRun(options []string, image string, args []string) Command {
	return slices.Concat(Command{Podman, "run", "--name=%N", "--replace", "--rm"}, options, []string{image}, args)
}
