package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestCertificates acts as an attacker who controls a worker or a data node and uses its keys there. It also acts as one
// who has none of the stack's keys. Then it replaces certificates, passwords and the CA.
func TestCertificates(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2ecert", "198.18.85.0/24")
	s.must(t, "up", "--yes")
	st, ca := s.healthy(t, 8), s.authority(t)
	worker, data := s.pair(t, "worker-1", "node"), s.pair(t, "data-1", "node")

	t.Run("a node in etcd", func(t *testing.T) {
		root := s.etcd(t, s.pair(t, "main-1", "controller"))
		tryEtcd(t, s.etcd(t, worker), root, "worker-1", "worker-2", api.SecretRedisCheck, api.SecretRedisAdmin)
		tryEtcd(t, s.etcd(t, data), root, "data-1", "worker-1", api.SecretRedisAdmin, api.SecretStats)
	})
	t.Run("a node at the controllers", func(t *testing.T) {
		for name, p := range map[string]pki.Pair{"worker-1": worker, "data-1": data} {
			for _, c := range apiCalls(st, name) {
				got, text := call(t, from(t, st, name, ca, &p), c)
				if want := fmt.Sprintf(`the certificate of \"%s\" may not use this API`, name); got != http.StatusForbidden || !strings.Contains(text, want) {
					t.Errorf("%s gets %d on %s: %s", name, got, c.path, text)
				}
			}
		}
	})
	t.Run("the certificate to join with", func(t *testing.T) { tryJoin(t, st, ca) })
	t.Run("strangers", func(t *testing.T) {
		other, err := pki.NewAuthority(st.Stack, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		tryStrangers(t, s, st, ca, other)
	})
	t.Run("a user with a file", func(t *testing.T) { tryUser(t, s) })
	t.Run("a renewed certificate", func(t *testing.T) {
		main := node(t, st, "main-1")
		replaceCertificates(t, main, 0)
		renewed := docker(t, "exec", main.ID, "cat", api.NodePKIDir+"/"+api.EtcdPKIFolder+"/etcd.crt") + "\n"
		admin := s.pair(t, main.Name, "controller")
		for _, port := range []int{api.EtcdClientPort, api.EtcdPeerPort} {
			conn, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", main.Address, port), clientConfig(t, ca, &admin))
			if err != nil {
				t.Fatal(err)
			}
			used := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: conn.ConnectionState().PeerCertificates[0].Raw})
			conn.Close()
			if string(used) != renewed {
				t.Errorf("etcd still uses its old certificate on port %d", port)
			}
		}
	})
	t.Run("false records", func(t *testing.T) { tryRecords(t, s, st) })
	t.Run("a revoked certificate", func(t *testing.T) { revokeNode(t, s, "worker-1", worker) })
	t.Run("new passwords", func(t *testing.T) { rotatePasswords(t, s) })

	if after := s.healthy(t, 8); after.Deployed != st.Deployed {
		t.Errorf("deployment %s runs, before %s", after.Deployed, st.Deployed)
	}
	s.step(t, "clients with TLS", encryptClients)
	s.step(t, "a new CA", rotateCA)
}

// tryUser uses the stack with nothing but a file from `devctl access grant`.
func tryUser(t *testing.T, s *stack) {
	file := filepath.Join(t.TempDir(), "alice.json")
	s.must(t, "access", "grant", "alice", "--file", file)
	alice := *s
	alice.dir, alice.home = t.TempDir(), t.TempDir()
	alice.env = append(slices.Clone(s.env), "DEVCTL_ACCESS="+file)
	if r := alice.must(t, "status"); !strings.Contains(r.stdout, "Stack "+s.name) {
		t.Errorf("status says:\n%s", r.stdout)
	}
	for _, node := range []string{"main-1", "worker-1", "data-1"} {
		if r := alice.must(t, "logs", node, "devctl-agent"); !strings.Contains(r.stdout, "devctl-agent") {
			t.Errorf("the logs of %s are:\n%s%s", node, r.stdout, r.stderr)
		}
	}
	if r := alice.run(t, "redis", "list"); r.code != 1 || !strings.Contains(r.stderr, "alice has the role viewer") {
		t.Errorf("redis list: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "access", "revoke", "alice")
	if r := alice.run(t, "status"); r.code != 1 || !strings.Contains(r.stderr, `the access of "alice" was revoked`) {
		t.Errorf("status without access: exit %d\n%s", r.code, r.stderr)
	}
}

// TestCertificatesExpire runs a stack whose certificates are valid for some minutes, under constant writes. When all
// certificates have expired once more, it kills one member of etcd, because only new connections show a certificate.
func TestCertificatesExpire(t *testing.T) {
	if !soaking() {
		t.Skip("certificates take minutes to expire: this runs in `make soak`")
	}
	t.Parallel()
	s := newStack(t, "e2eexpire", "198.18.78.0/24")
	s.serve(t, "services:\n  clock: {build: ./web, command: [beat], x-devctl: {singleton: true}}\n") // it asks etcd all the time
	s.must(t, "up", "--yes")
	const nodes = 8
	for _, n := range s.healthy(t, nodes).Nodes { // main nodes come first, and issue the certificates of the others
		replaceCertificates(t, n, 3*time.Minute)
	}
	healthy := func(since time.Time) api.Status {
		t.Helper()
		return s.waitStatus(t, "the stack is healthy", func(st api.Status) error {
			for _, n := range st.Nodes {
				if !n.LastHeartbeat.After(since) {
					return fmt.Errorf("%s was not heard of since", n.Name)
				}
			}
			st.Problems = slices.DeleteFunc(st.Problems, func(problem string) bool { return strings.Contains(problem, "the certificate of ") })
			return unwell(st, nodes)
		})
	}
	healthy(time.Now())
	daemons := func() map[string]string {
		units := s.started(t)
		maps.DeleteFunc(units, func(unit, _ string) bool { return !strings.Contains(unit, " devctl-") })
		return units
	}
	before, c := daemons(), s.client(t)
	writer := startTraffic(t, "the writer", func(ctx context.Context, i int) error {
		return c.Set(ctx, fmt.Sprint("key-", i%registers), i, 0).Err()
	})
	begun := time.Now()
	for round := 1; time.Since(begun) < *soakFor; round++ {
		var last time.Time
		for _, n := range s.complete(t).Nodes {
			if expires := certificateExpires(t, n); expires.After(last) {
				last = expires
			}
		}
		poll.Until(t, "all certificates have expired", func() error {
			if left := time.Until(last); left > 0 {
				return fmt.Errorf("%v left", left)
			}
			return nil
		})
		killed := fmt.Sprint("main-", 1+round%3)
		docker(t, "exec", node(t, s.complete(t), killed).ID, "systemctl", "kill", "--signal=KILL", "etcd")
		healthy(time.Now())
		writer.more(t, 20)
		note(t, "%v, %d generations of certificates: the stack works", time.Since(begun).Round(time.Second), round)
	}
	sameProcesses(t, before, daemons())
}

// replaceCertificates gives a node new certificates. On a main node it also sets the lifetime of all later ones, unless it is 0.
func replaceCertificates(t *testing.T, n api.NodeStatus, lifetime time.Duration) {
	t.Helper()
	script := fmt.Sprintf("find %s -type f -delete; systemctl restart devctl-agent", api.NodePKIDir)
	if n.Role == api.RoleMain {
		script += "; systemctl restart devctl-controller"
		if lifetime > 0 {
			script = fmt.Sprintf("echo DEVCTL_CERTIFICATE_LIFETIME=%v >> %s; %s", lifetime, api.NodeEnvFile, script)
		}
	}
	docker(t, "exec", n.ID, "sh", "-ec", script)
}

// certificateExpires returns when the certificate expires with which a node's agent identifies itself.
func certificateExpires(t *testing.T, n api.NodeStatus) time.Time {
	t.Helper()
	expires, err := pki.Pair{Cert: docker(t, "exec", n.ID, "cat", api.NodePKIDir+"/node.crt")}.Expires()
	if err != nil {
		t.Fatal(err)
	}
	return expires
}

const denied = "permission denied"

// tryEtcd first checks what a node may do, so that later errors have the expected cause. It then checks that etcd
// denies everything else.
func tryEtcd(t *testing.T, cli, root *clientv3.Client, self, other, granted, withheld string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	record := func(cli *clientv3.Client, node string) (kv *mvccpb.KeyValue) {
		t.Helper()
		poll.Until(t, "read the record of "+node, func() error {
			got, err := cli.Get(ctx, discovery.NodeKey(node))
			if err != nil || len(got.Kvs) != 1 {
				return cmp.Or(err, errors.New("there is none"))
			}
			kv = got.Kvs[0]
			return nil
		})
		return kv
	}
	do := func(op clientv3.Op) func() error { return func() error { return errorOf(cli.Do(ctx, op)) } }
	own := discovery.NodeKey(self)
	poll.Until(t, self+" writes its record", func() error {
		mine := record(cli, self)
		return do(clientv3.OpPut(own, string(mine.Value), clientv3.WithLease(clientv3.LeaseID(mine.Lease))))()
	})
	poll.Until(t, self+" reads "+granted, do(clientv3.OpGet(discovery.SecretKey(granted))))

	refused := func(what string, try func() error) {
		t.Helper()
		poll.Until(t, self+" is not allowed to "+what, func() error {
			err := try()
			if err == nil {
				t.Fatalf("%s may %s", self, what)
			}
			if !strings.Contains(err.Error(), denied) {
				return err // a busy etcd may elect a leader
			}
			return nil
		})
	}
	for _, key := range []string{
		discovery.NodeKey(other), discovery.NodeKey(self + "0"), own + "/more", discovery.DeploymentKey,
		discovery.AssignmentKey(self, "e2e.service"), discovery.AssignmentKey(other, "e2e.service"), discovery.SecretKey(granted),
		discovery.SecretKey(withheld), discovery.ElectionKey + "/1", discovery.EventsPrefix + "1", rediscluster.Key.String(), discovery.PlacementKey, "/elsewhere",
	} {
		refused("write "+key, do(clientv3.OpPut(key, "{}")))
		refused("delete "+key, do(clientv3.OpDelete(key)))
		refused("write "+key+" in a transaction", do(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(own, "{}"), clientv3.OpPut(key, "{}")}, nil)))
	}
	for _, key := range []string{
		discovery.DeploymentKey, discovery.AssignmentKey(other, "haproxy.service"), discovery.SecretKey(withheld),
	} {
		refused("read "+key, do(clientv3.OpGet(key)))
		refused("watch "+key, func() error {
			watch, stop := context.WithCancel(ctx)
			defer stop()
			answer := <-cli.Watch(watch, key, clientv3.WithRev(1))
			return answer.Err()
		})
	}
	for _, prefix := range []string{"", discovery.SecretsPrefix, discovery.AssignmentsPrefix} {
		refused("read all below "+prefix, do(clientv3.OpGet(prefix, clientv3.WithPrefix())))
	}
	refused("revoke the lease of "+other, func() error { return errorOf(cli.Revoke(ctx, clientv3.LeaseID(record(root, other).Lease))) })
	refused("turn authentication off", func() error { return errorOf(cli.AuthDisable(ctx)) })
	refused("become root", func() error { return errorOf(cli.UserGrantRole(ctx, self, "root")) })
	refused("remove a member", func() error { return errorOf(cli.MemberRemove(ctx, 1)) })
	refused("read a snapshot", func() error { return errorOf(cli.SnapshotWithVersion(ctx)) })
}

func errorOf[T any](_ T, err error) error { return err }

// tryRecords lets a worker and a data node lie about themselves. The worker claims to have all of Redis, at an address that
// contains a command for HAProxy. The data node claims another address, and that it has no primary. Only this last claim may
// have an effect: HAProxy then checks the replica too. That shows that the load balancers have read the records.
func tryRecords(t *testing.T, s *stack, st api.Status) {
	const evil = "203.0.113.66"
	primary, replica := st.Redis.Shards[0].Primary, st.Redis.Shards[0].Replicas[0]
	data := node(t, st, primary.Node)
	worker := api.NodeRecord{ID: node(t, st, "worker-1").ID, HoldsEndpoint: true, Identity: api.Identity{
		Stack: st.Stack, Name: "worker-1", Role: api.RoleData, Address: evil + " port 7101\nset server redis/redis9 addr " + evil + " port 7101",
	}}
	for shard := 1; shard <= len(st.Redis.Shards); shard++ {
		worker.Redis = append(worker.Redis, api.RedisInstance{Shard: shard, Port: api.RedisPort(shard), Role: "primary", Slots: 16384, State: "ok"})
	}
	records := []api.NodeRecord{worker, {ID: data.ID, Identity: api.Identity{Stack: st.Stack, Name: data.Name, Role: data.Role, Zone: data.Zone, Address: evil}}}
	clients := map[string]*clientv3.Client{}
	for _, r := range records {
		clients[r.Name] = s.etcd(t, s.pair(t, r.Name, "node"))
	}
	stats := s.outputs(t).Stats
	poll.Until(t, "HAProxy keeps "+data.Name+", and checks its replica", func() error {
		for _, r := range records { // the agents correct them every three seconds
			text, err := json.Marshal(r)
			if err != nil {
				return err
			}
			if _, err := clients[r.Name].Put(t.Context(), discovery.NodeKey(r.Name), string(text)); err != nil {
				return err
			}
		}
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, stats.URL+";csv", nil)
		if err != nil {
			return err
		}
		req.SetBasicAuth(stats.Username, stats.Password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		table, err := io.ReadAll(resp.Body)
		switch {
		case err != nil:
			return err
		case strings.Contains(string(table), evil):
			t.Fatalf("HAProxy believes a false record:\n%s", table)
		case !strings.Contains(string(table), ",127.0.0.1:1,"):
			return fmt.Errorf("no addresses in %s", table)
		case !strings.Contains(string(table), ","+primary.Address+",") || !strings.Contains(string(table), ","+replica.Address+","):
			return fmt.Errorf("%s or %s is missing in\n%s", primary.Address, replica.Address, table)
		}
		return nil
	})
}

// apiCall is one request to a controller.
type apiCall struct {
	method, path string
	body         any
}

// apiCalls returns one request for every path of the controllers' API.
func apiCalls(st api.Status, name string) []apiCall {
	return []apiCall{
		{http.MethodPut, api.PathDeployment, api.DeployRequest{Deployment: api.Deployment{Stack: st.Stack}}},
		{http.MethodGet, api.PathAssignments, nil},
		{http.MethodGet, api.PathStatus, nil},
		{http.MethodGet, api.PathEvents, nil},
		{http.MethodGet, api.PathHealth, nil},
		{http.MethodPost, api.PathJoin, api.JoinRequest{Identity: api.Identity{Stack: st.Stack, Name: name}}},
	}
}

// tryJoin uses the join certificates of a worker and a data node to request certificates of other nodes.
func tryJoin(t *testing.T, st api.Status, ca string) {
	for _, name := range []string{"worker-1", "data-1"} {
		self := node(t, st, name)
		id := docker(t, "exec", self.ID, "cat", api.NodeEnvFile)
		if !strings.Contains(id, name) {
			t.Fatalf("identity of %s: %s", name, id)
		}
		bootstrap := pki.Pair{Cert: docker(t, "exec", self.ID, "cat", api.PKIDir+"/bootstrap.crt"), Key: docker(t, "exec", self.ID, "cat", api.PKIDir+"/bootstrap.key")}
		client := from(t, st, name, ca, &bootstrap)
		for _, c := range apiCalls(st, name)[:5] {
			if got, text := call(t, client, c); got != http.StatusForbidden || !strings.Contains(text, "may not use "+c.path) {
				t.Errorf("%s before it joined gets %d on %s: %s", name, got, c.path, text)
			}
		}
		ask := func(stack, name string, role api.Role, address string) (code int, text string) {
			csr, _, err := pki.NewRequest(name)
			if err != nil {
				t.Fatal(err)
			}
			join := api.JoinRequest{Identity: api.Identity{Stack: stack, Name: name, Role: role, Zone: self.Zone, Address: address}, CSR: csr}
			poll.Until(t, "the controller reaches etcd", func() error { // agents try again too
				if code, text = call(t, client, apiCall{http.MethodPost, api.PathJoin, join}); code == http.StatusServiceUnavailable {
					return errors.New(text)
				}
				return nil
			})
			return code, text
		}
		if got, text := ask(st.Stack, name, self.Role, self.Address); got != http.StatusOK {
			t.Fatalf("%s cannot join as itself: %d: %s", name, got, text)
		}
		other := map[api.Role]api.Role{api.RoleWorker: api.RoleData, api.RoleData: api.RoleWorker}[self.Role]
		second := strings.Replace(name, "1", "2", 1)
		for what, try := range map[string]func() (int, string){
			"another's name":             func() (int, string) { return ask(st.Stack, second, self.Role, self.Address) },
			"another's address":          func() (int, string) { return ask(st.Stack, name, self.Role, node(t, st, second).Address) },
			"another's name and address": func() (int, string) { return ask(st.Stack, second, self.Role, node(t, st, second).Address) },
			"a name nobody has":          func() (int, string) { return ask(st.Stack, string(self.Role)+"-77", self.Role, self.Address) },
			"another role":               func() (int, string) { return ask(st.Stack, string(other)+"-1", other, self.Address) },
			"a main node's role":         func() (int, string) { return ask(st.Stack, "main-1", api.RoleMain, self.Address) },
			"the name of etcd's root":    func() (int, string) { return ask(st.Stack, "root", self.Role, self.Address) },
			"another stack":              func() (int, string) { return ask("other", name, self.Role, self.Address) },
		} {
			if got, text := try(); got != http.StatusForbidden && got != http.StatusConflict || strings.Contains(text, "BEGIN CERTIFICATE") {
				t.Errorf("%s asks to join with %s: %d: %s", name, what, got, text)
			}
		}
	}
}

// tryStrangers checks that the stack rejects self-signed certificates, certificates of another authority, and clients
// without a certificate.
func tryStrangers(t *testing.T, s *stack, st api.Status, ca string, other pki.Pair) {
	issue := func(name, organization string) *pki.Pair {
		p, err := other.Issue(pki.Profile{CommonName: name, Organization: organization, Server: true, Client: true}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return &p
	}
	for what, p := range map[string]*pki.Pair{
		"a certificate that signed itself": &other, "another authority's admin": issue("admin", "devctl:admin"), "another authority's root": issue("root", "devctl:controller"),
		"another authority's etcd": issue("etcd", "devctl:etcd"), "no certificate": nil,
	} {
		for _, c := range apiCalls(st, "worker-1") {
			if got, text := call(t, from(t, st, "worker-1", ca, p), c); got != 0 {
				t.Errorf("%s gets %d on %s: %s", what, got, c.path, text)
			} else if !strings.Contains(text, "tls: ") {
				t.Errorf("%s is refused on %s for another reason: %s", what, c.path, text)
			}
		}
		for _, port := range []int{api.EtcdClientPort, api.EtcdPeerPort} {
			config := clientConfig(t, ca, p)
			config.ServerName = node(t, st, "main-1").Address
			config.NextProtos = []string{"h2", "http/1.1"}
			conn, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", config.ServerName, port), config)
			if err == nil { // in TLS 1.3 the client finishes the handshake before the server rejects it
				_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
				_, err = conn.Read(make([]byte, 1))
				for n := 0; err == nil && n < 1<<10; n++ { // skip the first HTTP/2 frames
					_, err = conn.Read(make([]byte, 1))
				}
				conn.Close()
			}
			if err == nil || !strings.Contains(err.Error(), "remote error: tls: ") {
				t.Errorf("%s on port %d of etcd: %v", what, port, err)
			}
		}
	}
	// etcd's peer port must reject a node's own certificate.
	worker := s.pair(t, "worker-1", "node")
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: clientConfig(t, ca, &worker)}}
	if resp, err := client.Get(fmt.Sprintf("https://%s:%d/members", node(t, st, "main-1").Address, api.EtcdPeerPort)); err == nil {
		resp.Body.Close()
		t.Errorf("a worker gets %d from etcd as a member", resp.StatusCode)
	}
}

// clientConfig returns a TLS config with the certificate, or without one if p is nil.
func clientConfig(t *testing.T, ca string, p *pki.Pair) *tls.Config {
	t.Helper()
	if p == nil {
		anybody, err := pki.NewAuthority("anybody", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		config := clientConfig(t, ca, &anybody)
		config.Certificates = nil
		return config
	}
	config, err := pki.ClientTLS(ca, *p)
	if err != nil {
		t.Fatal(err)
	}
	if len(config.Certificates) > 0 { // send it even if the server asks for certificates of another authority
		certificate := config.Certificates[0]
		config.Certificates = nil
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	}
	return config
}

// from returns an HTTP client that connects to the first controller from inside a node.
func from(t *testing.T, st api.Status, name, ca string, p *pki.Pair) *http.Client {
	t.Helper()
	id, address := node(t, st, name).ID, node(t, st, "main-1").Address
	config := clientConfig(t, ca, p)
	config.ServerName = address
	return &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
			inner, outer := net.Pipe()
			cmd := exec.Command("docker", "exec", "--interactive", id, "bash", "-c",
				fmt.Sprintf("exec 3<>/dev/tcp/%s/%d; cat <&3 & cat >&3; wait", address, api.ControllerPort))
			cmd.Stdin, cmd.Stdout = inner, inner
			if err := cmd.Start(); err != nil {
				return nil, err
			}
			go func() {
				_ = cmd.Wait() // only its output matters
				inner.Close()
			}()
			return tls.Client(outer, config), nil
		},
	}}
}

// call sends a request and returns the answer. Without an answer, status is 0 and text is the error.
func call(t *testing.T, client *http.Client, c apiCall) (status int, text string) {
	t.Helper()
	body, err := json.Marshal(c.body)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), c.method, "https://controller"+c.path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(api.VersionHeader, version.Version)
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return resp.StatusCode, err.Error()
	}
	return resp.StatusCode, string(answer)
}

// pair returns a certificate of a node and its key. of is "node", or on mains also "etcd" or "controller".
func (s *stack) pair(t *testing.T, name, of string) pki.Pair {
	t.Helper()
	id := node(t, s.complete(t), name).ID
	read := func(end string) string { return docker(t, "exec", id, "cat", api.NodePKIDir+"/"+of+end) + "\n" }
	return pki.Pair{Cert: read(".crt"), Key: read(".key")}
}

// authority returns the certificate of the stack's authority.
func (s *stack) authority(t *testing.T) string {
	t.Helper()
	return docker(t, "exec", node(t, s.complete(t), "main-1").ID, "cat", api.PKIDir+"/ca.crt") + "\n"
}

// etcd returns a client of the stack's etcd that uses the certificate.
func (s *stack) etcd(t *testing.T, p pki.Pair) *clientv3.Client {
	t.Helper()
	config, err := pki.ClientTLS(s.authority(t), p)
	if err != nil {
		t.Fatal(err)
	}
	var mains []api.Peer
	for _, n := range s.status(t).Nodes {
		if n.Role == api.RoleMain {
			mains = append(mains, api.Peer{Name: n.Name, Address: n.Address})
		}
	}
	cli, err := discovery.Dial(discovery.Endpoints(mains), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cli.Close() })
	return cli
}
