package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/backoff"
	"devctl/internal/base/duplex"
	"devctl/test/poll"
	"devctl/test/program"
)

// vm is the folder of a second Docker that is as far away as one in a virtual machine. It has its own network, mounts,
// processes and host name. Only its socket and its published ports lead into it.
type vm string

// vmScript is its first process. The arguments are its folder, and those that it must not see.
const vmScript = `cd "$1"; shift
for hidden in "$@" /run; do mount -t tmpfs none "$hidden"; done
hostname docker-vm
ip link set lo up
until [ -e off ]; do
  dockerd --data-root="$PWD/data" --pidfile="$PWD/dockerd.pid" --host=unix:///var/run/docker.sock \
    --host="unix://$PWD/docker.sock" --shutdown-timeout=120 >>log 2>&1
done`

func (v vm) path(name string) string { return filepath.Join(string(v), name) }

// proc returns a file about its namespaces.
func (v vm) proc(name string) string { return filepath.Join(v.path("proc"), name) }

// startVM starts one, with the images that this machine has built for nodes.
func startVM(t *testing.T) vm {
	t.Helper()
	// The file system of this machine's Docker is known to work.
	beside := filepath.Dir(docker(t, "info", "--format", "{{.DockerRootDir}}"))
	v := vm(program.Must(t, "mktemp", "--directory", beside+"/devctl-e2evm-XXXXXX"))
	t.Cleanup(func() { program.Must(t, "rm", "-rf", string(v)) })
	checkout := program.Must(t, "realpath", "../..")
	machine := program.Start(t, "unshare", "--net", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child",
		"sh", "-ec", vmScript, "vm", string(v), checkout, os.TempDir())
	program.Must(t, "ln", "-s", fmt.Sprint("/proc/", machine.Process.Pid), v.path("proc"))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(program.Output("tail", "-n", "40", v.path("log")))
		}
		program.Must(t, "touch", v.path("off"))
		v.stopDocker(t)
		_ = machine.Wait()
	})
	v.awaitDocker(t)
	images := builtImages(t, "postgres", "restic", "syncthing")
	copyImages := []string{"-c", `docker save "$@" | docker --host="unix://$0" load`, v.path("docker.sock")}
	program.Must(t, "sh", append(copyImages, images...)...)
	return v
}

func (v vm) awaitDocker(t *testing.T) {
	t.Helper()
	poll.Until(t, "the second Docker answers", func() error {
		_, err := program.Output("docker", "--host=unix://"+v.path("docker.sock"), "version")
		return err
	})
}

// stopDocker ends dockerd. It starts again unless the file off exists.
func (v vm) stopDocker(t *testing.T) {
	t.Helper()
	pid := program.Must(t, "cat", v.path("dockerd.pid"))
	program.Must(t, "nsenter", "--pid="+v.proc("ns/pid_for_children"), "sh", "-c", "kill "+pid)
	poll.Until(t, "dockerd has ended", func() error {
		if now, _ := os.ReadFile(v.path("dockerd.pid")); string(now) == pid {
			return errors.New("it runs")
		}
		return nil
	})
}

// vmVariable names the vm in a test that runs on the laptop.
const vmVariable = "DEVCTL_TEST_VM"

// rerunOnLaptop runs the test again in a network that only has a loopback, with the vm as its Docker.
func (v vm) rerunOnLaptop(t *testing.T) {
	t.Helper()
	cmd := exec.Command("unshare", "--net", os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$",
		"-soak", soakFor.String())
	cmd.Env = append(os.Environ(), vmVariable+"="+string(v))
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Errorf("on the laptop: %v", err)
	}
}

// attach makes the vm this process's Docker. Like Colima, it looks for new ports from time to time, and says nothing if
// the laptop already uses one.
func (v vm) attach(t *testing.T) {
	t.Helper()
	program.Must(t, "ip", "link", "set", "lo", "up")
	socket := filepath.Join(t.TempDir(), "vm.sock")
	program.Must(t, "ln", "-s", v.path("docker.sock"), socket)
	t.Setenv("DOCKER_HOST", "unix://"+socket)
	ctx, stop := context.WithCancel(context.Background()) // cleanups still need the ports
	t.Cleanup(stop)
	go func() {
		open := map[vmPort]io.Closer{}
		for backoff.Sleep(ctx, 300*time.Millisecond) == nil {
			ports := v.ports()
			for p, socket := range open {
				if !slices.Contains(ports, p) {
					_ = socket.Close()
					delete(open, p)
				}
			}
			for _, p := range ports {
				if open[p] != nil || !p.loopback {
					continue
				}
				if socket, err := v.forward(ctx, p); err == nil {
					open[p] = socket
				}
			}
		}
	}()
}

// vmPort is a socket that waits for clients.
type vmPort struct {
	network  string
	number   uint64
	loopback bool
}

func (p vmPort) address() string { return fmt.Sprint("127.0.0.1:", p.number) }

func (v vm) ports() (all []vmPort) {
	for network, waiting := range map[string]string{"tcp": "0A", "tcp6": "0A", "udp": "07", "udp6": "07"} {
		table, _ := os.ReadFile(v.proc("net/" + network))
		for line := range strings.Lines(string(table)) {
			if fields := strings.Fields(line); len(fields) > 3 && fields[3] == waiting {
				host, port, _ := strings.Cut(fields[1], ":")
				number, _ := strconv.ParseUint(port, 16, 16)
				all = append(all, vmPort{network, number, host == "0100007F"})
			}
		}
	}
	return all
}

// dial connects inside the vm. The calling goroutine stays in that network, and its thread ends with it.
func (v vm) dial(p vmPort) (net.Conn, error) {
	namespace, err := os.Open(v.proc("ns/net"))
	if err != nil {
		return nil, err
	}
	defer namespace.Close()
	runtime.LockOSThread()
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	return net.Dial(p.network, p.address())
}

func (v vm) forward(ctx context.Context, p vmPort) (io.Closer, error) {
	if p.network == "udp" {
		return v.forwardUDP(p)
	}
	listener, err := net.Listen("tcp", p.address())
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer client.Close()
				if server, err := v.dial(p); err == nil {
					duplex.Join(ctx, client, server)
				}
			}()
		}
	}()
	return listener, nil
}

// forwardUDP passes one answer for each datagram.
func (v vm) forwardUDP(p vmPort) (io.Closer, error) {
	socket, err := net.ListenPacket("udp", p.address())
	if err != nil {
		return nil, err
	}
	answer := func(datagram []byte, client net.Addr) {
		server, err := v.dial(p)
		if err != nil {
			return
		}
		defer server.Close()
		_ = server.SetDeadline(time.Now().Add(poll.Limit))
		_, _ = server.Write(datagram)
		if n, err := server.Read(datagram[:cap(datagram)]); err == nil {
			_, _ = socket.WriteTo(datagram[:n], client)
		}
	}
	go func() {
		for {
			buffer := make([]byte, 1500)
			n, client, err := socket.ReadFrom(buffer)
			if err != nil {
				return
			}
			go answer(buffer[:n], client)
		}
	}()
	return socket, nil
}
