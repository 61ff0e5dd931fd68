// Package rehearsal runs the life of a stack on simulated clouds whose machines boot.
package rehearsal

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/test/clouds/account"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
	testsize "devctl/test/size"
)

var chosen = flag.String("steps", "", "run only these steps of the scenario after up, in this order, such as lose-data,destroy")

// provider is what differs between clouds.
type provider struct {
	spec          string                // its own keys of the spec, indented
	initFlags     []string              // if set, `stack init` writes these keys and most others
	small, larger string                // machine types
	secrets       string                // to import
	lose          func(id string) error // ends a machine without a shutdown
	needsUp       bool                  // only `up` creates lost main and data nodes again
	zones         int                   // of a region
	scaling       string                // more keys for the workers
	skip          []string              // steps
	share         []string              // if set, the steps outside `make soak`, in their order
	shareIsSmall  bool                  // outside `make soak`, the stack has the default size
}

// backups is the bucket for backups. On a cloud, `up` creates it.
const backups = "kept"

// size is the number of nodes.
type size struct{ mains, workers, data int }

func (s size) nodes() int { return s.mains + s.workers + s.data }

// shards returns those of the Redis Cluster, which needs three data nodes.
func (s size) shards() int {
	if s.data < fullSize.data {
		return 0
	}
	return 3
}

// fullSize is the smallest with which a stack keeps serving without any one node.
var fullSize = size{mains: 3, workers: 2, data: 3}

// smallSize is what `stack init` gives to an app by default.
var smallSize = size{mains: 1, workers: 1, data: 1}

const spec = `config:
%[1]s
  devctl:domain: rehearsal.` + account.Zone + `
  devctl:acme: {directory: none}
  devctl:nodes:
    main: {count: %[7]d, machineType: %[2]s}
    worker: {min: %[8]d, machineType: %[3]s, %[6]s}
    data: {count: %[9]d, machineType: %[4]s, disk: 1GiB}
  devctl:redis: {shards: %[10]d, replicas: 1, maxmemory: 64MiB}
  devctl:endpoint: {port: 7010, statsPort: 7020, tls: required, clientCidrs: [` + network.Client + `/32, ` + network.Admin + `/32]}
  devctl:adminCidrs: [` + network.Admin + `/32]
  devctl:sshKeys: [%[5]s]
  devctl:services: [compose.yaml]
  devctl:allow: {previewers: true}
  devctl:apps: [wiki]
  devctl:appPorts: ["8081"]
  devctl:backups: {bucket: ` + backups + `}
  devctl:state: {backend: "file://%[11]s"}
`

// scalesByMemory lets only memory add a worker, because the host's processors are busy with the test.
const scalesByMemory = "max: 3, autoscale: {cpu: 95, upAfter: 1h, downAfter: 10s}"

// web runs on a worker. It gets its pages from store, which runs on a data node.
const services = `services:
  web:
    build: ./app
    ports: [{target: 8080, published: "8080", app_protocol: http}]
  store:
    build: ./app
    expose: [8080]
    mem_limit: 64m
    volumes: ["notes:/data"]
volumes: {notes: {}}
`

// scenario is a stack, and the data that it must have.
type scenario struct {
	*lab.Lab
	provider
	size
	compose string
	checks  map[string]func() error
}

type step struct {
	name string
	run  func(*scenario)
}

// Each step leaves the stack healthy. restore and recover need the backup, damage needs team, and leave needs team and destroy.
var steps = []step{
	{"firewall", (*scenario).checkFirewall},
	{"development", (*scenario).development},
	{"verify", (*scenario).verify},
	{"chaos", (*scenario).chaos},
	{"team", (*scenario).team},
	{"previewer", (*scenario).previewer},
	{"operator", (*scenario).operator},
	{"app", (*scenario).app},
	{"ssh-keys", (*scenario).sshKeys},
	{"lose-worker", func(s *scenario) { s.loseNodes(s.waitHealthy().Endpoint.Holder) }},
	{"lose-data", func(s *scenario) { s.loseNodes(s.volumeNode()) }},
	{"lose-main", func(s *scenario) { s.loseNodes(s.waitHealthy().Etcd.Leader) }},
	{"lose-two", func(s *scenario) { s.loseNodes(s.volumeNode(), s.waitHealthy().Etcd.Leader) }},
	{"adopt", (*scenario).adopt}, // before the last of the first main nodes may be lost: only `up` learns the addresses of new droplets
	{"lose-three", (*scenario).loseOneOfEachRole},
	{"autoscale", (*scenario).autoscale},
	{"bad-release", (*scenario).badRelease},
	{"roll-data", (*scenario).rollVolumeNode},
	{"roll", (*scenario).rollNodes},
	{"backup", func(s *scenario) { s.Devctl("backup", "create") }},
	{"restore", (*scenario).restore},
	{"damage", (*scenario).damage},
	{"etcd", (*scenario).restoreEtcd},
	{"recover", (*scenario).recoverStack},
	{"destroy", (*scenario).destroy},
	{"leave", (*scenario).leave},
}

// rehearse creates a stack with data, and checks the data after each step.
func rehearse(l *lab.Lab, p provider) {
	s := &scenario{Lab: l, provider: p, size: fullSize, compose: services}
	if p.shareIsSmall && !testsize.Soaking() {
		s.size = smallSize
	}
	s.writeProject()
	s.runAll((*scenario).up, steps)
}

func (s *scenario) runAll(up func(*scenario), steps []step) {
	s.RunSteps(lists.Map(append([]step{{"up", up}}, s.choose(steps)...), s.withChecks))
}

// choose returns the steps of this run.
func (s *scenario) choose(all []step) (some []step) {
	names := strings.Fields(strings.ReplaceAll(*chosen, ",", " "))
	if len(names) == 0 && !testsize.Soaking() {
		names = s.share
	}
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(all), func(one step) bool { return slices.Contains(s.skip, one.name) })
	}
	for _, name := range names {
		one, found := lists.Find(all, func(one step) bool { return one.name == name })
		if !found {
			s.T.Fatalf("unknown step %q", name)
		}
		some = append(some, one)
	}
	return some
}

// withChecks lets a step end with the checks of the data.
func (s *scenario) withChecks(one step) lab.Step {
	return lab.Step{Name: one.name, Run: func() {
		one.run(s)
		for _, what := range slices.Sorted(maps.Keys(s.checks)) {
			s.Until(what+" after "+one.name, s.checks[what])
		}
	}}
}

// writeSpec writes the spec with these machine types.
func (s *scenario) writeSpec(worker, data string) {
	text := fmt.Sprintf(spec, s.spec, s.small, worker, data, s.SSHKey, s.scaling, s.mains, s.workers, s.data, s.shards(),
		filepath.Join(s.Dir, "state"))
	if s.initFlags != nil {
		text = s.tuned(text)
	}
	s.Write(specFile, text)
}

// writeApp writes the sources of an image. It does not run as root, so it needs a volume that keeps its owner.
func writeApp(l *lab.Lab) { writeImage(l, "app", "../e2e/testdata/app") }

func writeImage(l *lab.Lab, name, code string) {
	l.Write("stacks/"+name+"/Dockerfile", "FROM scratch\nCOPY --chown=1000:1000 root /\nUSER 1000:1000\nENTRYPOINT [\"/app\"]\n")
	l.Write("stacks/"+name+"/root/data/empty", "")
	program.Build(l.T, filepath.Join(l.Dir, "stacks", name, "root/app"), code)
}

func importSecrets(l *lab.Lab, secrets string) {
	if secrets != "" {
		l.Write("secrets", secrets)
		program.Must(l.T, "chmod", "600", filepath.Join(l.Dir, "secrets"))
		l.Devctl("secrets", "import", "secrets")
	}
}

// prepare creates the app.
func (s *scenario) prepare() {
	s.Write("stacks/compose.yaml", services)
	writeApp(s.Lab)
}

func (s *scenario) writeProject() {
	s.prepare()
	if s.initFlags != nil {
		flags := []string{"--domain", "rehearsal." + account.Zone}
		if s.size == fullSize {
			flags = append(flags, "--size", "ha")
		}
		s.initSpec(flags...)
	}
	s.writeSpec(s.small, s.small)
	importSecrets(s.Lab, s.secrets)
}

func (s *scenario) up() {
	s.Devctl("up", "--timeout", "20m")
	s.waitHealthy()
	s.Devctl("redis", "create", server, "--durable")
	s.writeData()
}

// ask runs a command that prints JSON.
func ask[T any](l *lab.Lab, args ...string) (answer T, err error) {
	text, err := l.Try(append(args, "-o", "json")...)
	if err == nil {
		err = json.Unmarshal([]byte(text), &answer)
	}
	return answer, err
}

// askStatus also returns the status of a stack that is down, although the command then fails.
func askStatus(l *lab.Lab, flags ...string) (st api.Status, err error) {
	text, err := l.Try(append([]string{"status", "-o", "json"}, flags...)...)
	invalid := json.Unmarshal([]byte(text), &st)
	if len(st.Nodes) > 0 || err == nil {
		return st, invalid
	}
	return st, err
}

// statusPoll keeps devctl from taking the processors of the machines that a step waits for.
const statusPoll = 2 * time.Second

// waitFor waits for a status.
func (s *scenario) waitFor(what string, reached func(api.Status) bool) (st api.Status) {
	var asked time.Time
	var err error
	s.Until(what, func() error {
		if time.Since(asked) < statusPoll {
			return err
		}
		asked = time.Now()
		if st, err = askStatus(s.Lab); err == nil && !reached(st) {
			err = fmt.Errorf("%d nodes run, and the problems are %q", len(st.Nodes), st.Problems)
		}
		return err
	})
	return st
}

func (s *scenario) waitHealthy() api.Status {
	return s.waitFor("a healthy stack", func(st api.Status) bool {
		return st.Healthy && st.Settled && len(st.Nodes) == s.nodes() && st.Etcd.Members == s.mains && st.Etcd.Healthy == s.mains
	})
}

func (s *scenario) node(name string) api.NodeStatus {
	all := s.waitHealthy().Nodes
	i := slices.IndexFunc(all, func(n api.NodeStatus) bool { return n.Name == name })
	if i < 0 {
		s.T.Fatalf("the stack has no node %q", name)
	}
	return all[i]
}

func (s *scenario) volumeNode() string {
	volumes, err := ask[[]struct{ Name, Node string }](s.Lab, "volume", "list")
	for _, v := range volumes {
		if v.Name == "notes" {
			return v.Node
		}
	}
	s.T.Fatalf("the volumes are %v: %v", volumes, err)
	return ""
}

func hasMachine(st api.Status, id string) bool {
	return slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.ID == id })
}

// loseNodes ends machines at the same time, and waits for their successors.
func (s *scenario) loseNodes(names ...string) {
	lost, all := lists.Map(names, s.node), strings.Join(names, ", ")
	for _, n := range lost {
		s.Check(s.lose(n.ID))
	}
	for _, n := range lost {
		s.waitFor("the loss of "+n.Name, func(st api.Status) bool { return !hasMachine(st, n.ID) })
	}
	s.awaitClusterWithout(all)
	if s.needsUp && slices.ContainsFunc(lost, func(n api.NodeStatus) bool { return n.Role != api.RoleWorker }) {
		s.Devctl("up")
	}
	s.waitFor("new machines for "+all, func(st api.Status) bool { return len(st.Nodes) == s.nodes() })
	s.waitHealthy()
}

func (s *scenario) awaitClusterWithout(nodes string) {
	if check := s.checks["the Redis Cluster"]; check != nil {
		s.Until("the Redis Cluster without "+nodes, check)
	}
}

// adopt checks that an update keeps the machines that have replaced lost ones.
func (s *scenario) adopt() {
	before := s.waitHealthy()
	s.Devctl("up")
	for _, n := range s.waitHealthy().Nodes {
		if !hasMachine(before, n.ID) {
			s.T.Errorf("up has replaced %s", n.Name)
		}
	}
}

func (s *scenario) loseOneOfEachRole() {
	st := s.waitHealthy()
	s.loseNodes(st.Endpoint.Holder, s.volumeNode(), st.Etcd.Leader)
}

// autoscale deploys three instances that need a worker each, and removes them.
func (s *scenario) autoscale() {
	var kib int
	_, err := fmt.Sscanf(s.Devctl("exec", "data-1", "--", "cat", "/proc/meminfo"), "MemTotal: %d", &kib)
	s.Check(err)
	large := fmt.Sprintf("services:\n  large: {build: ./app, mem_limit: %dk, deploy: {replicas: 3}}\n", kib*2/3)
	s.Write("stacks/compose.yaml", strings.Replace(s.compose, "services:\n", large, 1))
	s.Devctl("deploy")
	s.waitFor("three workers with an instance each", func(st api.Status) bool {
		runs := func(u api.UnitStatus) bool { return strings.HasPrefix(u.Name, "app-large-") && u.Ready() }
		used := slices.DeleteFunc(st.Nodes, func(n api.NodeStatus) bool { return !slices.ContainsFunc(n.Units, runs) })
		return len(used) == 3
	})
	s.Write("stacks/compose.yaml", s.compose)
	s.Devctl("deploy")
	s.waitHealthy()
}

// badRelease updates to workers that never join, and goes back.
func (s *scenario) badRelease() {
	before := s.waitHealthy()
	s.Hang.Store(true)
	defer s.Hang.Store(false)
	s.writeSpec(s.larger, s.small)
	timeout := "30s"
	if testsize.Soaking() {
		timeout = "90s" // it also limits the deployment, which then has a database
	}
	_, err := s.Try("up", "--timeout", timeout)
	if err == nil || !strings.Contains(err.Error(), "these old workers keep running") {
		s.T.Fatalf("up with a bad release: %v", err)
	}
	after := s.waitHealthy()
	for _, n := range before.Nodes {
		if !hasMachine(after, n.ID) {
			s.T.Errorf("the bad release has removed %s", n.Name)
		}
	}
	s.Hang.Store(false)
	s.writeSpec(s.small, s.small)
	s.Devctl("up")
	s.waitHealthy()
}

// rollVolumeNode replaces the node with the volume, and no other.
func (s *scenario) rollVolumeNode() {
	before, name := s.waitHealthy(), s.volumeNode()
	s.Devctl("roll", name)
	for _, n := range s.waitHealthy().Nodes {
		if kept := hasMachine(before, n.ID); kept == (n.Name == name) {
			s.T.Errorf("after a roll of %s, %s has its old machine: %t", name, n.Name, kept)
		}
	}
}

// rollNodes gives another machine type to the workers, and to the node with the volume.
func (s *scenario) rollNodes() {
	before, name := s.waitHealthy(), s.volumeNode()
	s.writeSpec(s.larger, s.larger)
	s.Devctl("up", "--timeout", "20m")
	s.Devctl("roll", name)
	for _, n := range s.waitHealthy().Nodes {
		replace := n.Name == name || n.Role == api.RoleWorker
		if kept := hasMachine(before, n.ID); kept == replace || n.Outdated != (n.Role == api.RoleData && !replace) {
			s.T.Errorf("after a roll of the workers and %s, %s has its old machine: %t, and is outdated: %t", name, n.Name, kept, n.Outdated)
		}
	}
}

func (s *scenario) restore() {
	s.spoilData()
	s.Devctl("backup", "restore", "--latest")
}

// restoreEtcd loses all three main nodes.
func (s *scenario) restoreEtcd() {
	st := s.waitHealthy()
	poll.Until(s.T, "a snapshot", func() error {
		all, err := ask[[]any](s.Lab, "etcd", "snapshot", "list")
		if err == nil && len(all) == 0 {
			err = errors.New("there is none")
		}
		return err
	})
	for _, n := range st.Nodes {
		if n.Role == api.RoleMain {
			s.Check(s.lose(n.ID))
		}
	}
	s.awaitClusterWithout("main nodes")
	s.Devctl("etcd", "snapshot", "restore", "--latest")
	s.waitHealthy()
}

func (s *scenario) verify() {
	out := s.Devctl("verify")
	s.T.Log(out)
	if !strings.Contains(out, "for 28 days") {
		s.T.Error("verify has not read the rule of the bucket")
	}
}

// recoverStack keeps only the spec, the secrets and the backups.
func (s *scenario) recoverStack() {
	checks := s.checks
	s.destroy()
	s.Devctl("recover")
	if s.Store.ExpiryDays(backups, lab.Stack+"/") == 0 {
		s.T.Error("the backups of the recovered stack never expire")
	}
	s.checks = checks
	s.waitHealthy()
}

func (s *scenario) destroy() {
	s.Devctl("destroy")
	s.checks = nil
	if days := s.Store.ExpiryDays(backups, lab.Stack+"/"); days > 0 {
		s.T.Errorf("the last backup expires after %d days", days)
	}
	for _, left := range s.World.Things() {
		s.T.Errorf("destroy has left %s %s", left.Type, left.Name)
	}
}
