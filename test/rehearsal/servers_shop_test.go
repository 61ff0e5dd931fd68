package rehearsal

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/test/acme"
	"devctl/test/knot"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

const (
	shopHost = "shop.example.test"
	shopSpec = "stacks/Pulumi.prod.yaml"

	s3Host, s3Key = "s3.storage.test", "SHOPBACKUPS0123456789"
)

// shop is the tutorial's app on servers, with the services that its team rents elsewhere.
type shop struct {
	*lab.Servers
	issuer   *acme.Server
	zone     *knot.Server
	customer *customer
	wiki     *wikiApp     // nil before its step
	balancer *balancer    // nil unless visitors come through it
	uploads  atomic.Int64 // to the bucket
	logs     logReceiver

	nodes         map[string]*machine.Server // as in the spec
	ownFiles      map[*machine.Server]string // checksums from before devctl
	address       string                     // the one that keepalived moves, if any
	managesDNS    bool
	upgraded      bool
	releaseNumber int
	timeout       time.Duration // of up and deploy, unless they keep their default
}

func newShop(l *lab.Servers) *shop {
	s := &shop{Servers: l, nodes: map[string]*machine.Server{}, ownFiles: map[*machine.Server]string{}}
	first, _ := network.OnLAN(firstServer.Number)
	s.Net.Resolve(shopHost, first)
	s.issuer = acme.Start(l.T, network.Gateway, api.HTTPPort, 90*24*time.Hour)
	s.issuer.Resolve(l.T, first)
	s.customer = newCustomer(s.issuer.Roots)
	trusted := l.T.TempDir()
	s.Check(os.WriteFile(filepath.Join(trusted, "issuer.pem"), []byte(s.issuer.RootPEM), 0o644))
	s.Env = append(s.Env, "SSL_CERT_DIR="+trusted)

	s.Check(s.Store.Create(backups))
	s.Check(s.Net.Serve(network.Storage, s.Store.Handler(s.admitToBucket), s3Host))

	copyShop(l.Lab, s.Dir)
	return s
}

// copyShop copies the tutorial's app into a folder, and compiles it.
func copyShop(l *lab.Lab, dir string) {
	l.Check(os.CopyFS(dir, os.DirFS("../../examples/shop")))
	compileShop(l, dir, runtime.GOARCH)
}

func compileShop(l *lab.Lab, dir, architecture string) {
	program.Must(l.T, "env", "CGO_ENABLED=0", "GOARCH="+architecture, "go", "build", "-buildvcs=false", "-ldflags=-s -w",
		"-o", filepath.Join(dir, "app"), "../../examples/shop/main.go")
}

func (s *shop) admitToBucket(r *http.Request, _, _ string) error {
	if !strings.Contains(r.Header.Get("Authorization")+r.URL.RawQuery, s3Key) {
		return errors.New("unknown access key")
	}
	if r.Method == http.MethodPut {
		s.uploads.Add(1)
	}
	return nil
}

// initStack writes the spec for one server. Only its ACME server, its bucket and its window differ from the defaults.
func (s *shop) initStack(c machine.ServerConfig, moreKeys string) {
	compose, err := os.ReadFile("../../examples/shop/compose.yaml")
	s.Check(err)
	const keys = "%s    x-devctl: {host: shop.localhost, postgres: shop, %s}\n"
	s.Write("compose.yaml", fmt.Sprintf(keys, compose, moreKeys))
	s.nodes["main-1"] = s.rent(c)
	s.stackInit("prod")
	s.closeWindow()
	s.set("acme", map[string]string{"directory": s.issuer.Directory, "ca": s.issuer.CA})
	s.set("backups", map[string]string{"bucket": backups, "endpoint": "https://" + s3Host})
	s.setSecret("backup-access-key", s3Key)
	s.setSecret("backup-secret-key", "only-for-tests-only-for-tests")
}

func (s *shop) stackInit(stack string) {
	s.removeSpec(stack)
	target := "root@" + s.nodes["main-1"].IPv4
	_, err := s.Follow("stack", "init", stack, "--from", "servers", "--server", target, "--domain", shopHost)
	s.Check(err)
}

func (s *shop) removeSpec(stack string) {
	s.Check(os.RemoveAll(filepath.Join(s.Dir, "stacks", "Pulumi."+stack+".yaml")))
	s.Check(os.RemoveAll(filepath.Join(s.Dir, "compose."+stack+".yaml")))
}

// set replaces a key of the spec. A nil value deletes it.
func (s *shop) set(key string, value any) {
	text, err := os.ReadFile(filepath.Join(s.Dir, shopSpec))
	s.Check(err)
	var file map[string]any
	s.Check(yaml.Unmarshal(text, &file))
	config := file["config"].(map[string]any)
	delete(config, "devctl:"+key)
	if value != nil {
		config["devctl:"+key] = value
	}
	text, err = yaml.Marshal(file)
	s.Check(err)
	s.Write(shopSpec, string(text))
}

// listServers writes the nodes to the spec. It names those with sudo by their alias.
func (s *shop) listServers() {
	list := map[string]map[string]string{}
	for name, server := range s.nodes {
		list[name] = map[string]string{"ssh": "root@" + server.IPv4}
		if server.User != "root" {
			list[name] = map[string]string{"ssh": server.Name, "address": server.IPv4}
		}
	}
	s.set("servers", list)
}

func (s *shop) setSecret(name, value string) {
	cmd := s.Command("secrets", "set", name, "-s", "prod")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(value), s.T.Output(), s.T.Output()
	s.Check(cmd.Run())
}

// run runs a command on the stack.
func (s *shop) run(args ...string) (string, error) {
	if args[0] == "up" && lab.Holds() {
		args = append(args, "--new-build")
	}
	if (args[0] == "up" || args[0] == "deploy") && s.timeout != 0 {
		args = append(args, "--timeout", s.timeout.String())
	}
	return s.Follow(append(args, "-s", "prod")...)
}

func (s *shop) must(args ...string) string {
	s.T.Helper()
	said, err := s.run(args...)
	s.Check(err)
	return said
}

// wantRefusal checks that a command has failed, and has said all of the texts.
func (s *shop) wantRefusal(said string, err error, texts ...string) {
	s.T.Helper()
	if err == nil {
		s.T.Fatal("the command has succeeded")
	}
	for _, text := range texts {
		if !strings.Contains(said, text) {
			s.T.Errorf("the command does not say %q", text)
		}
	}
}

func (s *shop) waitFor(what string, reached func(api.Status) bool) (st api.Status) {
	s.Until(what, func() (err error) {
		if st, err = askStatus(s.Lab, "-s", "prod"); err == nil && !reached(st) {
			const format = "%d nodes, etcd %+v, %d replicas of PostgreSQL, settled: %t, problems: %q"
			err = fmt.Errorf(format, len(st.Nodes), st.Etcd, postgresReplicas(st), st.Settled, st.Problems)
		}
		return err
	})
	return st
}

func (s *shop) waitHealthy() api.Status {
	count := len(s.nodes)
	return s.waitFor("a healthy stack", func(st api.Status) bool {
		complete := len(st.Nodes) == count && st.Etcd.Members == count && st.Etcd.Healthy == count
		replicated := postgresReplicas(st) == min(count-1, 2)
		return st.Healthy && st.Settled && complete && replicated
	})
}

func postgresReplicas(st api.Status) (count int) {
	for _, server := range st.Postgres {
		for _, c := range server.Copies {
			if c.State == api.CopyReplica {
				count++
			}
		}
	}
	return count
}

// living returns the addresses of the nodes that are on.
func (s *shop) living() (addresses []string) {
	for _, server := range s.nodes {
		if !server.Stopped.Load() {
			addresses = append(addresses, server.IPv4)
		}
	}
	return addresses
}

// checkOrders waits until each address takes an order. Its first answer must have all confirmed ones.
func (s *shop) checkOrders(addresses ...string) {
	for _, address := range addresses {
		var lost []string
		s.Until("an order at "+address, func() (err error) {
			lost, err = s.customer.order(s.T.Context(), address)
			return err
		})
		if len(lost) > 0 {
			s.T.Fatalf("%s lacks the confirmed orders %v", address, lost)
		}
	}
}

func (s *shop) checkData() {
	s.checkOrders(s.living()...)
	s.Until("the key in Redis", func() error {
		got, err := s.Try("-s", "prod", "redis", "send", "--to", "cache", "GET", "key")
		return wantText(strings.Trim(got, "\"\n"), err, value)
	})
	s.checkRecords()
}
