package keepalived

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

const statsPort = 7020

// host is a balancer in its own network namespace: keepalived and what it checks.
type host struct {
	t          *testing.T
	namespace  string
	identity   api.Identity
	dir        string
	conf       string
	keepalived *exec.Cmd
	haproxy    *exec.Cmd
}

// must runs a command until it exits.
func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keepalived signals its whole process group
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// start runs a command in the host's namespace until the test ends, in its own process group.
func (h *host) start(args ...string) *exec.Cmd {
	h.t.Helper()
	cmd := exec.Command("ip", append([]string{"netns", "exec", h.namespace}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	log := &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() {
		h.kill(cmd)
		if h.t.Failed() {
			h.t.Logf("%s in %s:\n%s", args[0], h.namespace, log)
		}
	})
	return cmd
}

// kill kills a command and its children, like a crash. It may have exited already.
func (h *host) kill(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	_ = cmd.Wait()
}

func (h *host) signal(cmd *exec.Cmd, signal syscall.Signal) {
	h.t.Helper()
	if err := syscall.Kill(-cmd.Process.Pid, signal); err != nil {
		h.t.Fatal(err)
	}
}

func (h *host) startHAProxy() {
	conf := filepath.Join(h.dir, "haproxy.cfg")
	files := haproxy.Files(api.BalancerSpec{StatsPort: statsPort}, h.identity)
	place := strings.NewReplacer(haproxy.Socket, filepath.Join(h.dir, "sock"), filepath.Dir(files[0].Path), h.dir)
	for _, f := range files {
		if err := os.WriteFile(place.Replace(f.Path), []byte(place.Replace(f.Content)), 0o600); err != nil {
			h.t.Fatal(err)
		}
	}
	h.haproxy = h.start(program.HAProxy(h.t), "-db", "-f", conf)
}

// checked waits until the check of HAProxy has come to a verdict.
func (h *host) checked(verdict string) {
	h.t.Helper()
	poll.Until(h.t, "the check on "+h.identity.Name+" says "+verdict, func() error {
		if text, err := os.ReadFile(filepath.Join(h.dir, "verdict")); string(text) != verdict+"\n" {
			return fmt.Errorf("it says %q: %v", text, err)
		}
		return nil
	})
}

func (h *host) startKeepalived() {
	pid := func(name string) string {
		path := filepath.Join(h.dir, name+".pid")
		_ = os.Remove(path) // a new container has no such file
		return path
	}
	h.keepalived = h.start("keepalived", "--dont-fork", "--log-console", "--vrrp", "--use-file="+h.conf,
		"--pid="+pid("keepalived"), "--vrrp_pid="+pid("vrrp"))
}

// advertiser returns the ID of the process that sends advertisements.
func (h *host) advertiser() int {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, "vrrp.pid"))
	if err != nil {
		h.t.Fatal(err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		h.t.Fatal(err)
	}
	return child
}

// crash kills both processes of keepalived at once, like the end of a container.
func (h *host) crash() {
	h.t.Helper()
	child := h.advertiser()
	h.signal(h.keepalived, syscall.SIGKILL)
	if err := syscall.Kill(child, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) { // it may have ended with its group
		h.t.Fatal(err)
	}
	h.kill(h.keepalived)
}

func (h *host) holds(address string) bool {
	return strings.Contains(must(h.t, "ip", "-n", h.namespace, "-o", "address", "show"), " "+address+"/")
}

// pair connects two hosts.
func pair(t *testing.T, ep api.EndpointSpec) [2]*host {
	t.Helper()
	// keepalived runs scripts only in directories that only root can write. /tmp is not one of them.
	scripts, err := os.MkdirTemp("/run", "devctl-keepalived-test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(scripts) })
	must(t, "chmod", "755", scripts)
	check, err := os.ReadFile("../../../images/keepalived/check-haproxy")
	if err != nil {
		t.Fatal(err)
	}

	var hosts [2]*host
	for i := range hosts {
		h := &host{t: t, namespace: fmt.Sprintf("devctl-ka-%d-%d-%d", os.Getpid(), ep.RouterID, i), dir: t.TempDir()}
		h.identity = api.Identity{Name: fmt.Sprint("worker-", i+1), Address: fmt.Sprint("198.18.77.2", i+1)}
		must(t, "ip", "netns", "add", h.namespace)
		t.Cleanup(func() { must(t, "ip", "netns", "delete", h.namespace) })
		hosts[i] = h
	}
	must(t, "ip", "link", "add", "eth0", "netns", hosts[0].namespace, "type", "veth", "peer", "name", "eth0", "netns", hosts[1].namespace)
	for i, h := range hosts {
		must(t, "ip", "-n", h.namespace, "link", "set", "lo", "up")
		must(t, "ip", "-n", h.namespace, "link", "set", "eth0", "up")
		must(t, "ip", "-n", h.namespace, "address", "add", h.identity.Address+"/24", "dev", "eth0")
		script := filepath.Join(scripts, h.identity.Name)
		if err := program.Write(script, strings.ReplaceAll(string(check), "/run/check-haproxy", filepath.Join(h.dir, "verdict"))); err != nil {
			t.Fatal(err)
		}
		files := Files(ep, statsPort, h.identity, []api.Identity{hosts[1-i].identity})
		h.conf = filepath.Join(h.dir, "keepalived.conf")
		content := strings.ReplaceAll(files[0].Content, "/usr/local/bin/check-haproxy", script)
		content = strings.ReplaceAll(content, api.DevicePlaceholder, "eth0") // as the agent does
		content = patient(t, content, "advert_int "+map[bool]string{true: "1", false: "0.2"}[ep.Platform.Facts().MappedEndpoint], "advert_int 2")
		if err := os.WriteFile(h.conf, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if out := must(t, "ip", "netns", "exec", h.namespace, "keepalived", "--config-test", "--use-file="+h.conf); out != "" {
			t.Fatalf("keepalived complains:\n%s", out)
		}
	}
	return hosts
}

// patient returns the text with a longer time in it. A busy machine may be slow, which is not a failure here. `make bench`
// measures how fast the address moves.
func patient(t *testing.T, text, from, to string) string {
	t.Helper()
	if strings.Count(text, from) != 1 {
		t.Fatalf("%q is not once in:\n%s", from, text)
	}
	return strings.Replace(text, from, to, 1)
}

// TestLive moves the address between two real keepalived. It kills and stops what they depend on.
func TestLive(t *testing.T) {
	t.Parallel()
	size.Long(t, "it waits for several takeovers")
	if _, err := exec.LookPath("keepalived"); err != nil {
		t.Fatalf("install the Debian package keepalived: %v", err)
	}
	ep := api.EndpointSpec{Address: "198.18.77.10", Prefix: 24, RouterID: 77}
	hosts := pair(t, ep)
	becomes := func(what string, want ...*host) {
		t.Helper()
		becomes(t, hosts, ep.Address, what, want...)
	}

	hosts[0].startKeepalived()
	becomes("the only balancer holds it, although it does not serve", hosts[0])
	hosts[1].startKeepalived()
	hosts[1].startHAProxy()
	becomes("the only one that serves holds it", hosts[1])
	hosts[0].startHAProxy()
	stays(t, 2*time.Second, "the other does not take it", func() bool { return hosts[1].holds(ep.Address) && !hosts[0].holds(ep.Address) })

	hosts[1].signal(hosts[1].haproxy, syscall.SIGSTOP)
	becomes("HAProxy hangs", hosts[0])
	hosts[1].signal(hosts[1].haproxy, syscall.SIGCONT)
	stays(t, 2*time.Second, "it does not go back", func() bool { return hosts[0].holds(ep.Address) && !hosts[1].holds(ep.Address) })

	hosts[0].kill(hosts[0].haproxy)
	becomes("HAProxy is killed", hosts[1])
	hosts[0].startHAProxy()
	stays(t, 2*time.Second, "it does not go back", func() bool { return hosts[1].holds(ep.Address) && !hosts[0].holds(ep.Address) })

	hosts[1].crash()
	becomes("keepalived is killed: the address is left behind, and taken by the other", hosts[0], hosts[1])
	hosts[1].startKeepalived()
	becomes("a new keepalived clears what was left behind", hosts[0])

	stays(t, 2*time.Second, "nor does it go back to a new keepalived", func() bool { return hosts[0].holds(ep.Address) && !hosts[1].holds(ep.Address) })

	hosts[0].signal(hosts[0].keepalived, syscall.SIGTERM)
	becomes("keepalived is stopped", hosts[1])
}

// becomes waits until exactly the given hosts hold the address, and logs how long it took.
func becomes(t *testing.T, hosts [2]*host, address, what string, want ...*host) {
	t.Helper()
	start := time.Now()
	poll.Until(t, what, func() error {
		var holders []*host
		for _, h := range hosts {
			if h.holds(address) {
				holders = append(holders, h)
			}
		}
		if !slices.Equal(holders, want) {
			return fmt.Errorf("%d hosts hold the address", len(holders))
		}
		return nil
	})
	t.Logf("%s: %v", what, time.Since(start).Round(10*time.Millisecond))
}

// TestLiveOnCloud checks that the chosen balancer has the marker, and that none has the address itself.
func TestLiveOnCloud(t *testing.T) {
	t.Parallel()
	size.Long(t, "it waits for several takeovers")
	ep := api.EndpointSpec{Address: "203.0.113.9", Prefix: 32, RouterID: 78, Platform: facts.AWS}
	hosts := pair(t, ep)
	becomes := func(what string, want ...*host) {
		t.Helper()
		becomes(t, hosts, api.EndpointMarker, what, want...)
	}
	for _, h := range hosts {
		h.startKeepalived()
	}
	hosts[1].startHAProxy()
	becomes("the only one that serves has the marker", hosts[1])
	hosts[0].startHAProxy()
	stays(t, 3*time.Second, "the other does not take it", func() bool { return hosts[1].holds(api.EndpointMarker) && !hosts[0].holds(api.EndpointMarker) })
	hosts[1].kill(hosts[1].haproxy)
	becomes("HAProxy is killed", hosts[0])
	hosts[1].startHAProxy()
	stays(t, 3*time.Second, "it does not go back", func() bool { return hosts[0].holds(api.EndpointMarker) && !hosts[1].holds(api.EndpointMarker) })
	hosts[0].crash()
	becomes("keepalived is killed: the marker is left behind, and the other has it too", hosts[0], hosts[1])
	hosts[0].startKeepalived()
	becomes("a new keepalived clears what was left behind", hosts[1])
	for _, h := range hosts {
		if h.holds(ep.Address) {
			t.Errorf("%s has the public address on an interface", h.identity.Name)
		}
	}
}

// takeover is longer than a balancer of these tests waits for an advertisement.
const takeover = 8 * time.Second

// TestBusy checks that the address stays where it is, unless another balancer is better.
func TestBusy(t *testing.T) {
	t.Parallel()
	size.Long(t, "it outlasts the patience of the checks")
	for i, tc := range []struct {
		name  string
		fault func(t *testing.T, holder, other *host, kept func() bool)
	}{
		{"slow", func(t *testing.T, holder, _ *host, kept func() bool) {
			for range 4 {
				holder.signal(holder.haproxy, syscall.SIGSTOP)
				stays(t, 4*time.Second, "a slow HAProxy does not lose it", kept)
				holder.checked("serves")
				holder.signal(holder.haproxy, syscall.SIGCONT)
				must(t, "ip", "netns", "exec", holder.namespace, "bash", "-c", fmt.Sprintf("exec <>/dev/tcp/127.0.0.1/%d; echo . >&0; read", statsPort))
			}
		}},
		{"both hang", func(t *testing.T, holder, other *host, kept func() bool) {
			holder.signal(holder.haproxy, syscall.SIGSTOP)
			other.signal(other.haproxy, syscall.SIGSTOP)
			stays(t, 11*time.Second+takeover, "it does not leave", kept)
			holder.checked("silent")
			other.signal(other.haproxy, syscall.SIGCONT)
			stays(t, 2*time.Second, "the first to recover does not take it", kept)
			holder.signal(holder.haproxy, syscall.SIGCONT)
		}},
		{"the last one", func(t *testing.T, holder, other *host, kept func() bool) {
			other.crash()
			holder.kill(holder.haproxy)
			holder.checked("refuses")
		}},
		{"late advertisements", func(t *testing.T, holder, other *host, kept func() bool) {
			stays(t, takeover, "it does not leave", kept)
			if err := syscall.Kill(holder.advertiser(), syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			both := [2]*host{holder, other}
			becomes(t, both, "198.18.77.10", "the holder seems dead", holder, other)
			if err := syscall.Kill(holder.advertiser(), syscall.SIGCONT); err != nil {
				t.Fatal(err)
			}
			becomes(t, both, "198.18.77.10", "the holder wins", holder)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			ep := api.EndpointSpec{Address: "198.18.77.10", Prefix: 24, RouterID: 80 + i}
			hosts := pair(t, ep)
			holder, other := hosts[0], hosts[1] // the other one would win a tie
			for _, h := range hosts {
				h.startHAProxy()
				h.startKeepalived()
				h.checked("serves")
				becomes(t, hosts, ep.Address, "the first one holds it", holder)
			}
			kept := func() bool { return holder.holds(ep.Address) && !other.holds(ep.Address) }
			tc.fault(t, holder, other, kept)
			stays(t, takeover, "it does not leave afterwards", kept)
		})
	}
}

// stays fails the test unless the condition is always true for the given time.
func stays(t *testing.T, d time.Duration, what string, condition func() bool) {
	t.Helper()
	end := time.After(d)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if !condition() {
			t.Fatalf("%s: it did", what)
		}
		select {
		case <-end:
			return
		case <-tick.C:
		}
	}
}
