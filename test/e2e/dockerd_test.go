package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/test/poll"
	"devctl/test/program"
)

// dockerd is a separate Docker that the test can kill. It runs in a separate network namespace, so it cannot change the
// machine's interfaces, routes and iptables.
type dockerd struct {
	t   *testing.T
	dir string
	cmd *exec.Cmd
}

// namespace is the network namespace of the test's dockerd.
const namespace = "devctl-e2edockerd"

func (d *dockerd) host() string { return "unix://" + filepath.Join(d.dir, "docker.sock") }

// inside returns the command prefix that runs a command in the namespace.
func (d *dockerd) inside() []string { return []string{"nsenter", "--net=/run/netns/" + namespace} }

// newDockerd starts a second Docker on the machine, and copies the first one's images to it.
func newDockerd(t *testing.T) *dockerd {
	t.Helper()
	// Use the folder that contains the machine's Docker data, because its file system is known to work.
	beside := filepath.Dir(docker(t, "info", "--format", "{{.DockerRootDir}}"))
	dir, err := os.MkdirTemp(beside, namespace)
	if err != nil {
		t.Fatal(err)
	}
	d := &dockerd{t: t, dir: dir}
	t.Cleanup(func() {
		if t.Failed() {
			text, err := os.ReadFile(filepath.Join(dir, "log"))
			note(t, "log of dockerd (%v):\n%s", err, text[max(0, len(text)-20000):])
		}
		d.end(syscall.SIGTERM)
		_ = exec.Command("pkill", "-KILL", "-f", dir).Run() // after a kill, it no longer knows some of its processes
		// Unmount what its containers have mounted.
		mounts, _ := exec.Command("findmnt", "--noheadings", "--list", "--output=TARGET").Output()
		for target := range strings.Lines(string(mounts)) {
			if target = strings.TrimSpace(target); strings.HasPrefix(target, dir+"/") {
				_ = syscall.Unmount(target, syscall.MNT_DETACH)
			}
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
		_ = exec.Command("ip", "netns", "delete", namespace).Run()
	})
	_ = exec.Command("ip", "netns", "delete", namespace).Run() // a killed run may have left it
	for _, args := range [][]string{{"netns", "add", namespace}, {"-netns", namespace, "link", "set", "lo", "up"}} {
		if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
			t.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	d.start()
	d.load()
	return d
}

// start starts dockerd and waits until it responds.
func (d *dockerd) start() {
	d.t.Helper()
	path := func(name string) string { return filepath.Join(d.dir, name) }
	log, err := os.OpenFile(path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		d.t.Fatal(err)
	}
	defer log.Close()
	args := append(d.inside(), "dockerd", "--data-root="+path("data"), "--exec-root="+path("exec"), "--pidfile="+path("pid"),
		"--host="+d.host(), "--bridge=none", "--shutdown-timeout=120") // a busy machine needs more than the usual 15 s
	d.cmd = exec.Command(args[0], args[1:]...)
	d.cmd.Stdout, d.cmd.Stderr = log, log
	if err := d.cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	poll.Until(d.t, "dockerd answers", func() error {
		if out, err := exec.Command("docker", "--host="+d.host(), "version").CombinedOutput(); err != nil {
			text, _ := os.ReadFile(path("log"))
			return fmt.Errorf("%w: %s\n%s", err, out, text[max(0, len(text)-2000):])
		}
		return nil
	})
}

// end stops dockerd with a signal, and waits until its containerd has stopped too.
func (d *dockerd) end(signal syscall.Signal) {
	d.t.Helper()
	if d.cmd == nil || d.cmd.Process == nil {
		return
	}
	file := filepath.Join(d.dir, "exec", "containerd", "containerd.pid")
	pid, _ := os.ReadFile(file)
	_ = d.cmd.Process.Signal(signal)
	_ = d.cmd.Wait()
	if len(pid) == 0 {
		return
	}
	poll.Until(d.t, "containerd is dead", func() error {
		if program, err := os.Readlink(filepath.Join("/proc", string(pid), "exe")); err == nil {
			return fmt.Errorf("%s runs", program)
		}
		return nil
	})
	_ = os.Remove(file) // the next dockerd would think that containerd still runs until init has reaped it
}

// builtImages returns the images of this checkout that every stack needs, and all with these further names. It leaves
// out those that this machine has not built.
func builtImages(t *testing.T, more ...string) []string {
	t.Helper()
	set, err := images.Load(os.DirFS(filepath.Dir(program.Built(t, "devctld"))), nil)
	if err != nil {
		t.Fatal(err)
	}
	list := []string{"images", "--format={{.Repository}}:{{.Tag}}"}
	for _, ref := range append(set.Refs(), set.Base.Ref, set.BaseOf(images.Bookworm, nil).Ref, set.Node.Ref) {
		list = append(list, "--filter=reference="+ref)
	}
	for _, name := range more {
		list = append(list, "--filter=reference=localhost/devctl/"+name)
	}
	return strings.Fields(docker(t, list...))
}

// load copies the machine's devctl images, so that devctl does not need to build them.
func (d *dockerd) load() {
	d.t.Helper()
	images := builtImages(d.t, "restic")
	if len(images) == 0 {
		return
	}
	save := exec.Command("docker", append([]string{"save"}, images...)...)
	load := exec.Command("docker", "--host="+d.host(), "load")
	var said bytes.Buffer
	save.Stderr, load.Stdout, load.Stderr = &said, &said, &said
	pipe, err := save.StdoutPipe()
	if err != nil {
		d.t.Fatal(err)
	}
	load.Stdin = pipe
	if err := save.Start(); err != nil {
		d.t.Fatal(err)
	}
	if err := load.Run(); err != nil {
		d.t.Fatalf("docker load: %v\n%s", err, &said)
	}
	if err := save.Wait(); err != nil {
		d.t.Fatalf("docker save: %v\n%s", err, &said)
	}
}

// lose makes all nodes unable to start again, and keeps their disks. A Docker that was killed while it shut down can do
// the same. dockerd must not run.
func (d *dockerd) lose(st api.Status) {
	d.t.Helper()
	for _, n := range st.Nodes {
		file := filepath.Join(d.dir, "data", "containers", n.ID, "hostconfig.json")
		text, err := os.ReadFile(file)
		if err != nil {
			d.t.Fatal(err)
		}
		lost := bytes.Replace(text, []byte(`"Runtime":"runc"`), []byte(`"Runtime":"lost"`), 1)
		if bytes.Equal(lost, text) {
			d.t.Fatalf("%s has no runtime: %s", n.Name, text)
		}
		if err := os.WriteFile(file, lost, 0o600); err != nil {
			d.t.Fatal(err)
		}
	}
}

// TestDockerRestarted restarts Docker while a stack runs. The stack must heal without devctl.
func TestDockerRestarted(t *testing.T) {
	t.Parallel()
	d := newDockerd(t) // before the stack, because the cleanup destroys the stack through it
	s := newStack(t, "e2edockerd", "198.18.82.0/24")
	s.withOneWorker(t)
	s.env, s.within = append(s.env, "DOCKER_HOST="+d.host()), d.inside()
	s.must(t, "up", "--yes")
	before := s.healthy(t, s.nodeCount(t))
	names := []string{"one", "two", "three", "four", "five", "six"} // keys of all shards
	send := func(t *testing.T, words ...string) (r result) {
		t.Helper()
		poll.Until(t, "Redis answers", func() error {
			if r = s.run(t, append([]string{"redis", "send"}, words...)...); r.code != 0 {
				return fmt.Errorf("exit %d: %s", r.code, r.stderr)
			}
			return nil
		})
		return r
	}
	for _, key := range names {
		send(t, "SET", key, "value of "+key)
	}
	for _, fault := range []struct {
		name   string
		signal syscall.Signal
		lost   bool
	}{
		{"stopped", syscall.SIGTERM, false},
		{"killed", syscall.SIGKILL, false},
		{"it cannot start its containers again", syscall.SIGTERM, true},
	} {
		t.Run(fault.name, func(t *testing.T) {
			if fault.name == "stopped" && !soaking() {
				t.Skip("TestDockerInVM stops Docker too: run `make soak`")
			}
			d.end(fault.signal)
			if fault.lost {
				d.lose(before)
			}
			begun := time.Now()
			d.start()
			answers := time.Now()
			note(t, "Docker answers after %v", answers.Sub(begun).Round(100*time.Millisecond))
			after := s.healthy(t, s.nodeCount(t), answers)
			if !fault.lost {
				sameMachines(t, before, after)
			}
			for _, key := range names {
				if got := send(t, "GET", key); strings.TrimSpace(got.stdout) != "value of "+key {
					t.Errorf("%s is %q", key, got.stdout)
				}
			}
		})
	}
	t.Run("a move to a new container was interrupted, and the old one seems to run", func(t *testing.T) {
		host, name := "--host="+d.host(), "devctl-"+s.name+"-main-3"
		docker(t, host, "rename", name, name+"-moving")
		poll.Until(t, "it has a new container", func() error { return exec.Command("docker", host, "container", "inspect", name).Run() })
		s.healthy(t, s.nodeCount(t), time.Now())
	})
}
