package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/internal/base/dial"
	"devctl/test/poll"
	"devctl/test/program"
)

func TestChoiceOfPorts(t *testing.T) {
	t.Parallel()
	config := Config{Network: Network{Prefix: netip.MustParsePrefix("198.18.0.0/24")}}
	for _, step := range []struct {
		name          string
		wanted, taken []int
		want          string
	}{
		{"own numbers go first", []int{80, 8080, 22, 8080}, nil, "9440:9440 8080:8080 22:8022 80:8180"},
		{"existing ports stay", []int{80, 3000}, []int{9440, 8180, 3000, 3100}, "9440:9440 80:8180 3000:3200"},
		{"the highest port", []int{65535}, []int{65535}, "9440:9440 65535:1099"},
	} {
		w := Wants{Endpoint: netip.MustParseAddr("198.18.0.10")}
		for _, port := range step.wanted {
			w.AddPort(port, TCP)
		}
		var err error
		config, err = config.With(w.Targets, func(p Port) bool { return slices.Contains(step.taken, int(p.Local)) })
		var got []string
		for _, p := range config.Ports {
			got = append(got, fmt.Sprint(p.Address.Port(), ":", p.Local))
		}
		if err != nil || strings.Join(got, " ") != step.want {
			t.Errorf("%s: got %v, %v, want %s", step.name, got, err, step.want)
		}
	}
	if _, err := (Config{Network: config.Network}).With(nil, func(Port) bool { return true }); err == nil {
		t.Error("there is no error although all ports are taken")
	}
}

// TestGateway runs a gateway in front of a real member of a Redis Cluster. Their network is a part of the loopback's.
func TestGateway(t *testing.T) {
	t.Parallel()
	free := func(host string) netip.AddrPort { return netip.MustParseAddrPort(program.FreeAddress(t, host)) }
	const host = "127.57.0.101"
	member := free(host)
	program.Start(t, "redis-server", "--dir", t.TempDir(), "--bind", host, "--port", fmt.Sprint(member.Port()),
		"--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(free(host).Port()), "--cluster-announce-ip", host)
	config := Config{Network: Network{Prefix: netip.MustParsePrefix("127.57.0.0/24")}, Token: "right"}
	for _, protocol := range []Protocol{Tunnel, TCP, Cluster} {
		config.Ports = append(config.Ports, Port{Target{member, protocol}, free("127.57.0.9").Port()})
	}
	tunnel, plain, cluster := config.Inside(config.Ports[0]), config.Ports[1], config.Ports[2]
	startGateway(t, config)
	ask := func(p Port, words ...string) (out string) {
		t.Helper()
		poll.Until(t, "Redis answers", func() (err error) {
			out, err = program.Output("redis-cli", append([]string{"-e", "-u", "redis://" + config.Inside(p).String()}, words...)...)
			return err
		})
		return out
	}
	ask(plain, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	for _, version := range []string{"-2", "-3"} {
		for _, topology := range []string{"SLOTS", "shards", "NODES"} {
			got := ask(cluster, version, "CLUSTER", topology)
			if strings.Contains(got, host) || !strings.Contains(got, "127.0.0.1") || !strings.Contains(got, fmt.Sprint(cluster.Local)) {
				t.Errorf("%s %s does not lead to %s:\n%s", version, topology, cluster.Outside(), got)
			}
		}
	}
	value := "-MOVED 1 " + member.String() + "\r\n" + ask(plain, "CLUSTER", "NODES")
	if got := ask(cluster, "ECHO", value); got != value {
		t.Errorf("a user's value %q became %q", value, got)
	}
	if _, err := dial.Through(t.Context(), tunnel, "wrong", member); !strings.Contains(fmt.Sprint(err), "407") {
		t.Errorf("the tunnel answers a wrong token with %v", err)
	}
	for target, want := range map[netip.AddrPort]string{
		member: "<nil>", free(host): "connection refused", free("127.0.0.1"): "403", free("127.57.0.1"): "403",
	} {
		conn, err := dial.Through(t.Context(), tunnel, config.Token, target)
		if failed, _ := errors.AsType[*net.OpError](err); !strings.Contains(fmt.Sprint(err), want) || err != nil && failed.Op != "dial" {
			t.Errorf("the tunnel to %s gives %v, want %s", target, err, want)
		}
		if err == nil {
			_ = conn.Close()
		}
	}
}

func startGateway(t *testing.T, config Config) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "setup.json")
	text, err := json.Marshal(Setup{Config: config})
	if err := errors.Join(err, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	haproxy := program.HAProxy(t)
	ended := make(chan error)
	go func(ctx context.Context) { ended <- Serve(ctx, haproxy, file, slog.Default()) }(t.Context())
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestRedirects(t *testing.T) {
	t.Parallel()
	known := addresses{netip.MustParseAddrPort("198.18.0.101:7101"): netip.MustParseAddrPort("127.0.0.1:7201")}
	for reply, want := range map[string]string{
		"-MOVED 5 198.18.0.101:7101\r\n": "-MOVED 5 127.0.0.1:7201\r\n",
		"-ASK 5 198.18.0.101:7101\r\n":   "-ASK 5 127.0.0.1:7201\r\n",
		"-MOVED 5 198.18.0.102:7101\r\n": "-MOVED 5 198.18.0.102:7101\r\n",
		"-ERR 198.18.0.101:7101\r\n":     "-ERR 198.18.0.101:7101\r\n",
	} {
		if got := string(known.inRedirect([]byte(reply))); got != want {
			t.Errorf("%q became %q, want %q", reply, got, want)
		}
	}
}
