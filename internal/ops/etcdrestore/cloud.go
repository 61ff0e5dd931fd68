package etcdrestore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/ops"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/units"
)

// bootTimeout is how long a cloud may take to replace a lost main node.
const bootTimeout = 15 * time.Minute

// CloudMains are the main nodes of a cloud stack. A restore gives them their data over SSH, which needs no controller.
type CloudMains struct {
	Outputs *stacks.Outputs
	// Machine returns the cloud's ID of a node's machine, or "" while it has none.
	Machine func(context.Context, api.Identity) (string, error)
}

// CloudRecovery starts etcd from a snapshot on the main nodes of a cloud stack. The caller has locked the stack.
type CloudRecovery struct {
	Recovery
	// Mains finds the main nodes. It creates the lost ones unless the cloud does.
	Mains  func(context.Context) (CloudMains, error)
	SSH    func(ctx context.Context, s remote.Session, argv []string) (exit int, err error)
	Forced bool // a quorum may run
	Show   ops.Progress
	After  func(time.Duration) <-chan time.Time
}

// Scripts for main nodes. $1 is etcd's folder. A node only goes without data for a moment, because it could found another cluster.
const (
	etcdState = `systemctl is-active ` + units.EtcdName + ` || true`
	mountEtcd = `[ ! -e ` + units.Dir + `/` + units.EtcdDiskName + ` ] || timeout 300 systemctl start ` + units.EtcdDiskName
	stageEtcd = `rm -rf "$1.restored"; mkdir -m 700 -p "$1" "$1.restored"; tar -xzf - -C "$1.restored" --strip-components=1
sync -f "$1.restored"; ` + mountEtcd
	stopEtcd = `systemctl stop ` + units.ControllerName + ` ` + units.EtcdName
	swapEtcd = `[ ! -e "$1/member" ] || mv "$1/member" "$(mktemp -d "$1.replaced-XXXXXX")"
mv "$1.restored/member" "$1"; rm -r "$1.restored"; sync -f "$1"
systemctl restart --no-block ` + units.EtcdName + ` ` + units.ControllerName + ` ` + units.AgentName
)

// Run returns the status when all nodes report again. If it stops early, run it again.
func (r CloudRecovery) Run(ctx context.Context, chosen Snapshot) (st api.Status, err error) {
	defer func() { _ = os.RemoveAll(r.dir()) }()
	spec := r.Snapshots.Spec
	file, err := r.fetch(ctx, chosen)
	if err != nil {
		return st, err
	}
	mains, err := r.Mains(ctx)
	if err != nil {
		return st, err
	}
	now := spec.Deployment(api.ServiceImages{}, mains.Outputs)
	nodes := slices.DeleteFunc(now.Nodes, func(n api.Identity) bool { return n.Role != api.RoleMain })
	if have := len(mains.Outputs.Controllers); have != len(nodes) {
		return st, ops.WithNext(fmt.Errorf("nothing was restored: stack %q has %d main nodes, and its spec has %d", spec.Stack, have, len(nodes)),
			"change devctl:nodes.main.count back until etcd is restored")
	}
	peers := lists.Map(nodes, func(n api.Identity) api.Peer { return api.Peer{Name: n.Name, Address: n.Address} })
	if err := moveMains(file, peers, now.Disks); err != nil {
		return st, err
	}
	packed, err := r.pack(ctx, file, peers)
	if err != nil {
		return st, err
	}
	r.Show.Start("Restoring main nodes of stack " + spec.Stack)
	machines, err := r.stage(ctx, mains, nodes, packed)
	if err != nil {
		return st, err
	}
	for _, script := range []string{stopEtcd, swapEtcd} { // the new cluster must not meet old members
		for i, m := range machines {
			if _, err := r.run(ctx, m, script, nil); err != nil {
				return st, ops.WithNext(fmt.Errorf("restore etcd on %s: %w", nodes[i].Name, err), "%s starts again", "etcd snapshot restore "+chosen.Name+" --force "+spec.Stack)
			}
		}
	}
	r.Show.Done("Restored main nodes of stack " + spec.Stack)
	return r.finish(ctx)
}

// stage waits for the machines, and puts the restored data next to their own.
func (r CloudRecovery) stage(ctx context.Context, mains CloudMains, nodes []api.Identity, packed map[string]string) (machines []remote.Machine, err error) {
	for i, node := range nodes {
		address, _, _ := net.SplitHostPort(mains.Outputs.Controllers[i])
		m, err := r.reach(ctx, mains, node, address)
		if err != nil && m.Own != "" {
			return nil, ops.WithNext(fmt.Errorf("nothing was restored: reach %s: %w", node.Name, err),
				"start the server, or put another one into devctl:servers")
		}
		if err != nil {
			return nil, ops.WithNext(fmt.Errorf("nothing was restored: reach %s: %w", node.Name, err),
				"check that its machine runs, and that it has your key from devctl:sshKeys and allows your address in devctl:adminCidrs")
		}
		machines = append(machines, m)
	}
	running := 0
	for i, m := range machines { // only now: they may just have restarted
		state, err := r.run(ctx, m, etcdState, nil)
		if err != nil {
			return nil, fmt.Errorf("nothing was restored: ask %s about etcd: %w", nodes[i].Name, err)
		}
		if state == "active" {
			running++
		}
	}
	if running > len(nodes)/2 && !r.Forced {
		return nil, errNotLost(r.Snapshots.Spec.Stack, fmt.Sprintf("etcd runs on %d of %d main nodes, which is a quorum", running, len(nodes)))
	}
	for i, m := range machines {
		data, err := os.Open(packed[nodes[i].Name])
		if err == nil {
			_, err = r.run(ctx, m, stageEtcd, data)
			_ = data.Close() // it was only read
		}
		if err != nil {
			return nil, fmt.Errorf("nothing was restored: copy etcd's data to %s: %w", nodes[i].Name, err)
		}
	}
	return machines, nil
}

// reach waits until a node has a machine that runs commands.
func (r CloudRecovery) reach(ctx context.Context, mains CloudMains, node api.Identity, address string) (m remote.Machine, err error) {
	if own, found := r.Snapshots.Spec.Servers[node.Name]; found { // no new machine will come
		m.Own = own.SSH
		_, err = r.run(ctx, m, "true", nil)
		return m, err
	}
	m.Address = address
	for end := time.Now().Add(bootTimeout); ; {
		if m.ID, err = mains.Machine(ctx, node); err != nil {
			return m, err
		}
		if err = errors.New("it has no machine"); m.ID != "" {
			_, err = r.run(ctx, m, "true", nil)
		}
		if err == nil || m.ID != "" && !errors.Is(err, remote.ErrSSH) || strings.Contains(err.Error(), "Permission denied") || time.Now().After(end) {
			return m, err
		}
		r.Show.Wait(fmt.Sprintf("%s (%s)", node.Name, err))
		select {
		case <-ctx.Done():
			return m, ctx.Err()
		case <-r.After(2 * time.Second):
		}
	}
}

// run runs one of the scripts, and returns its output.
func (r CloudRecovery) run(ctx context.Context, m remote.Machine, script string, in io.Reader) (string, error) {
	var out, said bytes.Buffer
	s := remote.Session{Machine: m, KnownHosts: filepath.Join(r.Snapshots.Home, "known_hosts"), Stdin: in, Stdout: &out, Stderr: &said}
	code, err := r.SSH(ctx, s, []string{"/bin/sh", "-euc", script, "restore", api.EtcdDataDir})
	if err != nil || code != 0 {
		err = cmp.Or(ctx.Err(), err, fmt.Errorf("exit code %d", code))
		return "", fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(said.String()), " "))
	}
	return strings.TrimSpace(out.String()), nil
}

// moveMains gives the deployment in a snapshot the present addresses and disks of the main nodes.
func moveMains(file string, mains []api.Peer, disks map[string]api.Disk) error {
	d, err := deploymentIn(file)
	if err != nil || d == nil {
		return err
	}
	moved := false
	for i, n := range d.Nodes {
		if at := slices.IndexFunc(mains, func(m api.Peer) bool { return m.Name == n.Name && m.Address != n.Address }); at >= 0 {
			d.Nodes[i].Address, moved = mains[at].Address, true
		}
	}
	for _, m := range mains { // a new server would otherwise wait for the volumes of the lost one
		if old, has := d.Disks[m.Name]; has && disks[m.Name].ID != "" && disks[m.Name] != old {
			d.Disks[m.Name], moved = disks[m.Name], true
		}
	}
	if !moved {
		return nil
	}
	text, _ := json.Marshal(d) // it is plain data
	return amend.Replace(file, "^"+regexp.QuoteMeta(api.DeploymentKey)+"$", map[string]string{api.DeploymentKey: string(text)})
}

// MachineInSlot is CloudMains.Machine on a cloud that replaces machines itself.
func MachineInSlot(slots driver.Slots) func(context.Context, api.Identity) (string, error) {
	return func(ctx context.Context, node api.Identity) (string, error) {
		id, state, err := slots.Machine(ctx, node)
		if strings.HasPrefix(state, driver.Terminating) {
			id = ""
		}
		return id, err
	}
}

// MachineInState is CloudMains.Machine on a cloud whose machines are resources with the names of their nodes.
func MachineInState(ctx context.Context, state stackstate.State) (func(context.Context, api.Identity) (string, error), error) {
	known, err := stackstate.ReadCloud(ctx, state)
	return func(_ context.Context, node api.Identity) (string, error) {
		at := slices.IndexFunc(known.Resources, func(r driver.Resource) bool { return r.Name == node.Name })
		if at < 0 {
			return "", errors.New("the stack's state has no machine for it")
		}
		return known.Resources[at].ID, nil
	}, err
}
