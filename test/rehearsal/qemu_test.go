package rehearsal

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/rehearsal/dosim"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
	"devctl/test/rehearsal/qemu"
)

var emulate = flag.Bool("qemu", false, "run the tests that emulate a processor")

func requireEmulation(t *testing.T) {
	if !*emulate {
		t.Skip("it emulates a processor: run `make test-all RUN=kernel`")
	}
}

const oneWorker = `config:
%s
  devctl:domain: rehearsal.test
  devctl:nodes: {main: {count: 3}, worker: {min: 1}, data: {count: 0}}
  devctl:redis: {shards: 0}
  devctl:endpoint: {clientCidrs: [` + network.Client + `/32]}
  devctl:adminCidrs: [` + network.Admin + `/32]
  devctl:sshKeys: [%s]
  devctl:services: [compose.yaml]
  devctl:state: {backend: "file://%s"}
`

const limitedService = `services:
  web:
    build: ./app
    ports: [{target: 8080, published: "8080", app_protocol: http}]
    environment: {COLOUR: green}
    mem_limit: 64m
`

// TestKernelWorker runs a worker with cgroup v2, like Fedora CoreOS. Other machines have the kernel and the cgroups of the host.
func TestKernelWorker(t *testing.T) {
	requireEmulation(t)
	lab.Run(t, "digitalocean", func(l *lab.Lab) {
		vm, cloud := qemu.New(t), dosim.New(l)
		cloud.Boot = bootWorkerIn(l, vm)
		p := digitalOcean(l, cloud, "bucket: files")
		l.Write("stacks/Pulumi."+lab.Stack+".yaml", fmt.Sprintf(oneWorker, p.spec, l.SSHKey, t.TempDir()))
		l.Write("stacks/compose.yaml", limitedService)
		writeApp(l)
		importSecrets(l, p.secrets)
		l.Devctl("up", "--timeout", "1h")
		serves := func() error { return checkPage(l, "/", "web-1 green\n") }
		poll.Until(t, "the service", serves)

		st, err := askStatus(l)
		l.Check(err)
		expect := func(script, want string) {
			poll.Until(t, script, func() error {
				got, err := l.Try("exec", st.Endpoint.Holder, "--", "sh", "-ec", script)
				return wantText(strings.TrimSpace(got), err, want)
			})
		}
		expect("stat --file-system --format=%T /sys/fs/cgroup", "cgroup2fs")
		expect(`grep --count '/app-web.*\.service/libpod-payload' /proc/$(pgrep --exact app)/cgroup`, "1")

		if checkPage(l, "/eat", fmt.Sprintln(512<<20, "bytes")) == nil {
			t.Fatal("the service has used more memory than its limit")
		}
		expect("dmesg | grep --count --max-count=1 'Memory cgroup out of memory'", "1")
		poll.Until(t, "the service after its restart", serves)
		l.Aftermath().ReadJournals(t)
	})
}

// bootWorkerIn boots the main nodes as containers, and then the worker with connections to them.
func bootWorkerIn(l *lab.Lab, vm *qemu.Machine) func(machine.Config) (dosim.Machine, error) {
	mains := make(chan string, 3)
	return func(c machine.Config) (dosim.Machine, error) {
		if strings.Contains(c.Name, "-main-") {
			private, _, _ := strings.Cut(c.Addresses[1], "/")
			mains <- private
			return l.Boot(c)
		}
		ports := qemu.Ports{
			Hosts:    network.API + " api.digitalocean.com\n" + network.Storage + " files." + dosim.Region + ".digitaloceanspaces.com\n",
			Incoming: []int{22, 8080, api.AgentPort},
		}
		for range cap(mains) {
			select {
			case main := <-mains:
				ports.Peers = append(ports.Peers, fmt.Sprint(main, ":", api.EtcdClientPort), fmt.Sprint(main, ":", api.ControllerPort))
			case <-l.T.Context().Done():
				return nil, l.T.Context().Err()
			}
		}
		return vm, vm.Boot(l.Net, c, ports)
	}
}
