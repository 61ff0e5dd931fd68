package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/suggest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
	"devctl/stacks"
)

// Names of losses that are not nodes.
const (
	LossNetwork = "network"
	LossBucket  = "bucket"
)

// etcdDisk is the disk of a main node that is, or once was, the only one.
const etcdDisk = api.DiskPrefix + "main-1"

// Loss is a resource with irreplaceable data that an update deletes or replaces. It is a main or data node, a disk, the
// network that contains all nodes, or the bucket. You must allow each by name before the update may run.
//
// A roll is not a loss. devctl replaces the nodes of a local group one by one, and only when the others have all of the
// node's data. It stops if the stack does not become healthy again. A change that waits until a machine is replaced,
// such as a new launch template, is not a loss either.
type Loss struct {
	Name   string    `json:"name"`          // main-2, data-1, disk-data-1, network, bucket
	Action engine.Op `json:"action"`        // delete or replace
	Why    []string  `json:"why,omitempty"` // the properties that force the replacement
	// Together is set if the machine is replaced at the same time as the others with this field.
	Together bool `json:"together,omitempty"`
}

// String returns a clause such as "data-4 is deleted".
func (l Loss) String() string {
	text := l.Name + " is " + string(l.Action) + "d"
	if len(l.Why) > 0 {
		text += " (" + strings.Join(l.Why, ", ") + ")"
	}
	return text
}

// precious are the parts of a stack whose data is lost with them, and the names of the losses. "" stands for the node that the
// resource belongs to.
var precious = map[driver.Part]string{
	driver.PartNetwork: LossNetwork, driver.PartBucket: LossBucket,
	driver.PartScalingGroup: "", driver.PartMachine: "", driver.PartInterface: "", driver.PartDisk: "",
}

// Losses lists what the events of a preview delete or replace: first the network, then main and data nodes by number, then their
// disks and the bucket.
func Losses(events []engine.Event) []Loss {
	found := map[string]Loss{}
	for _, e := range events {
		for _, l := range lossesOf(e) {
			was, known := found[l.Name]
			if known && was.Action == engine.OpDelete {
				continue
			}
			if known && l.Action == was.Action {
				l.Why, l.Together = slices.Compact(slices.Sorted(slices.Values(append(was.Why, l.Why...)))), l.Together || was.Together
			}
			found[l.Name] = l
		}
	}
	rank := func(l Loss) int {
		order := []string{LossNetwork, string(api.RoleMain), string(api.RoleData), api.DiskPrefix, LossBucket}
		return slices.IndexFunc(order, func(prefix string) bool { return strings.HasPrefix(l.Name, prefix) })
	}
	return slices.SortedFunc(maps.Values(found), func(a, b Loss) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), resources.ByNumber(a.Name, b.Name))
	})
}

// lossesOf returns what the change of one resource loses.
func lossesOf(e engine.Event) []Loss {
	part := resources.TypeOf(e.Type).Part
	name, isPrecious := precious[part]
	role, node := resources.Owner(e)
	switch {
	case e.Kind != engine.KindPlanned:
		return nil
	case part == driver.PartLocalNodes:
		return localLosses(e)
	case !isPrecious, e.Op != engine.OpDelete && e.Op != engine.OpReplace, name == "" && role != api.RoleMain && role != api.RoleData:
		return nil
	case engine.IsExtra(e.Name) && (part == driver.PartNetwork || part == driver.PartInterface):
		return nil // they have no data, and the cloud refuses to delete one that a machine uses
	case part == driver.PartDisk: // allowing a node's machine must not allow its disk
		name = e.Name
	}
	machine := part == driver.PartMachine || part == driver.PartScalingGroup // each node has its own group
	return []Loss{{Name: cmp.Or(name, node, e.Name), Action: e.Op, Why: forcing(e), Together: e.Op == engine.OpReplace && machine}}
}

// localLosses returns the main or data nodes of a local group that are deleted, or all replaced at once.
func localLosses(e engine.Event) (all []Loss) {
	changes := slices.Contains([]engine.Op{engine.OpUpdate, engine.OpReplace, engine.OpDelete}, e.Op)
	if role := api.Role(e.Name); !changes || role != api.RoleMain && role != api.RoleData {
		return nil
	}
	after := resources.Nodes(e.New["nodes"])
	for _, node := range resources.Nodes(e.Old["nodes"]) {
		switch {
		case e.Op == engine.OpDelete, !slices.Contains(after, node):
			all = append(all, Loss{Name: node, Action: engine.OpDelete})
		case e.Op == engine.OpReplace:
			all = append(all, Loss{Name: node, Action: engine.OpReplace, Why: forcing(e)})
		}
	}
	return all
}

// forcing returns the properties that force a replacement.
func forcing(e engine.Event) (why []string) {
	for _, p := range e.Diff {
		if e.Op == engine.OpReplace && p.Replaces {
			why = append(why, p.Path)
		}
	}
	return why
}

// Losable returns the names that can be allowed: those in the spec, and those of the losses.
func Losable(spec *stacks.Spec, losses []Loss) []string {
	names := []string{LossNetwork}
	for _, id := range slices.Concat(spec.Group(api.RoleMain), spec.Slots(api.RoleData)) {
		names = append(names, id.Name)
		if id.Role == api.RoleData && spec.Nodes.Data.Disk > 0 {
			names = append(names, api.DiskPrefix+id.Name)
		}
	}
	for _, l := range losses {
		if !slices.Contains(names, l.Name) {
			names = append(names, l.Name)
		}
	}
	return names
}

// CheckAllowed refuses allowed names that are not Losable.
func CheckAllowed(spec *stacks.Spec, losses []Loss, allowed []string) error {
	known := Losable(spec, losses)
	for _, name := range allowed {
		switch {
		case slices.Contains(known, name):
		case strings.HasPrefix(name, string(api.RoleWorker)):
			return inputf("--allow-replace does not take %q: workers hold no data, and need no permission", name)
		default:
			return inputf("--allow-replace does not take %q: stack %q has no such node%s (use %s)", name, spec.Stack, suggest.Hint(name, known), strings.Join(known, ", "))
		}
	}
	return nil
}

// Guard refuses an update with a loss that is not allowed. It also refuses allowed ones that would stop the stack.
func Guard(spec *stacks.Spec, losses []Loss, allowed []string) error {
	if err := CheckAllowed(spec, losses, allowed); err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return slices.Contains(allowed, l.Name) })
	switch {
	case MovesBucket(losses):
		return WithNext(errors.New("a stack cannot get another region or bucket, nothing was changed"),
			"change the spec back, or create another stack: %s and %s move the data", "backup save", "backup restore")
	case len(spec.Mains()) == 1 && losesEtcdDisk(losses):
		return errOnlyEtcd
	case len(missing) > 0:
		return notAllowed(missing, allowed)
	case networkGoes(losses):
		return nil
	}
	left, gone := len(spec.Mains()), len(deleted(losses, api.RoleMain))
	if left == 1 && gone > 0 {
		return WithNext(errors.New("a stack cannot go back to one main node, nothing was changed"), "set nodes.main.count to 3 or more")
	}
	if before := left + gone; left <= before/2 {
		return WithNext(fmt.Errorf("removing %d of %d main nodes would break the etcd quorum, nothing was changed", gone, before),
			fmt.Sprintf("set nodes.main.count to %d first, and continue when the stack is healthy", (before/2+1)|1)) // the next odd number
	}
	var together []string
	for _, l := range losses {
		if l.Together {
			together = append(together, l.Name)
		}
	}
	if len(together) > 1 {
		return WithNext(fmt.Errorf("%s would be replaced at the same time, nothing was changed", strings.Join(together, ", ")),
			"%s replaces one, and the others are not changed yet", "up --allow-replace "+together[0])
	}
	return nil
}

var errOnlyEtcd = WithNext(errors.New("main-1 has the only copy of etcd, so it cannot get another disk or zone; nothing was changed"),
	"set nodes.main.count to 3 and run %s first", "up")

func losesEtcdDisk(losses []Loss) bool {
	return !networkGoes(losses) && slices.ContainsFunc(losses, func(l Loss) bool { return l.Name == etcdDisk })
}

// MovesBucket reports whether the stack would get another bucket or region. Such an update would fail halfway: many names can exist
// only once in an account, and the keys of machines only fit the old bucket.
func MovesBucket(losses []Loss) bool {
	return slices.ContainsFunc(losses, func(l Loss) bool { return l.Name == LossBucket && l.Action == engine.OpReplace })
}

// notAllowed says what would be lost and how to allow it.
func notAllowed(missing []Loss, allowed []string) error {
	text, names := "this would delete resources that cannot be restored, nothing was changed:", slices.Clone(allowed)
	for _, l := range missing {
		text += "\n  " + l.String()
		names = append(names, l.Name)
	}
	i := slices.IndexFunc(missing, func(l Loss) bool { return l.Together })
	if i >= 0 && !slices.Contains(names, LossNetwork) {
		return WithNext(errors.New(text), "to allow this for one machine at a time: %s; the others are not changed yet", "up --allow-replace "+missing[i].Name)
	}
	return WithNext(errors.New(text), "to allow this: %s", "up --allow-replace "+strings.Join(names, ","))
}

// Spare waits until the other nodes can do without the machine that the engine is about to replace. The engine itself
// does not wait. configs are the machine configurations of the last update.
func (s Stack) Spare(ctx context.Context, spec *stacks.Spec, configs map[api.Role]string, losses []Loss) error {
	if networkGoes(losses) {
		return s.checkNoVolumes(ctx, spec)
	}
	if err := s.checkDisksUnused(ctx, losses); err != nil {
		return err
	}
	if losesEtcdDisk(losses) { // the same update may only create the other main nodes
		if st, err := s.Status(ctx); err != nil || st.Etcd.Members == 1 {
			return cmp.Or(err, errOnlyEtcd)
		}
	}
	if err := s.checkQuorumStays(ctx, spec, losses); err != nil {
		return err
	}
	i := slices.IndexFunc(losses, func(l Loss) bool { return l.Together })
	if i < 0 {
		return nil
	}
	role, _, _ := strings.Cut(losses[i].Name, "-")
	node := api.Identity{Stack: spec.Stack, Name: losses[i].Name, Role: api.Role(role)}
	if facts.Of(spec.Provider).FixedMains && node.Role == api.RoleMain {
		if err := s.checkAddressesKnown(ctx, configs, node); err != nil {
			return fmt.Errorf("move %s, nothing was changed: %w", node.Name, err)
		}
	}
	if _, err := s.WaitReplaceable(ctx, node); err != nil {
		return WithNext(fmt.Errorf("replace %s, nothing was changed: %w", node.Name, err), "%s shows what is missing", "status")
	}
	return nil
}

// checkQuorumStays refuses to delete main nodes that etcd needs. A cloud deletes them all at once, and their members still count
// until after the deployment. A local stack waits before each node.
func (s Stack) checkQuorumStays(ctx context.Context, spec *stacks.Spec, losses []Loss) error {
	surplus := deleted(losses, api.RoleMain)
	if len(surplus) == 0 || clouds.Driver(spec.Provider).Rolls {
		return nil
	}
	st, err := s.Status(ctx)
	if err != nil {
		return fmt.Errorf("delete %s, nothing was changed: %w", strings.Join(surplus, ", "), err)
	}
	var names []string // also of the replaced ones
	for _, l := range losses {
		if strings.HasPrefix(l.Name, string(api.RoleMain)) {
			names = append(names, l.Name)
		}
	}
	if keepsQuorum(st, names...) {
		return nil
	}
	return WithNext(fmt.Errorf("delete %s, nothing was changed: etcd would lose its quorum, %d of %d members are healthy", strings.Join(surplus, ", "), st.Etcd.Healthy, st.Etcd.Members),
		"keep the number of main nodes until the others are replaced or repaired: %s shows them", "status")
}

// errVolumesUnknown means that no controller has listed the volumes. The spec cannot tell, because servers on request are not in it.
var errVolumesUnknown = errors.New("find out which volumes this would delete")

// checkNoVolumes refuses to replace the network of a local stack that has volumes, because these go with the workers.
func (s Stack) checkNoVolumes(ctx context.Context, spec *stacks.Spec) error {
	if !clouds.Driver(spec.Provider).WorkerVolumes { // each disk is a loss with its own name
		return nil
	}
	now, err := ask(ctx, s.API.Assignments)
	if err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("replace the network, nothing was changed: %w: %w", errVolumesUnknown, err))
	}
	if names := slices.Sorted(maps.Keys(now.Volumes)); len(names) > 0 {
		return WithNext(fmt.Errorf("replace the network, nothing was changed: this would delete the volumes %s", strings.Join(names, ", ")),
			"save them with %s, and then run %s and %s", "volume backup VOLUME FILE", "destroy", "up")
	}
	return ctx.Err()
}

// checkDisksUnused refuses to lose a disk that has volumes. No other node has their data.
func (s Stack) checkDisksUnused(ctx context.Context, losses []Loss) error {
	disks := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return !strings.HasPrefix(l.Name, api.DiskPrefix) })
	var nodes []string
	for _, l := range disks {
		nodes = append(nodes, strings.TrimPrefix(l.Name, api.DiskPrefix))
	}
	for i, l := range disks {
		all, err := s.Volumes(ctx, nil)
		if err != nil {
			return fmt.Errorf("%s %s, nothing was changed: %w", l.Action, l.Name, err)
		}
		if name := all.LostOn(nodes[i], nodes); name != "" {
			return WithNext(fmt.Errorf("%s %s, nothing was changed: it contains volume %s", l.Action, l.Name, name),
				"%s saves it, and %s deletes it", "volume backup "+name+" FILE", "volume rm "+name)
		}
	}
	return nil
}

// checkAddressesKnown refuses to move a main node while others may not know where the last one went. With FixedMains, nodes
// know the main nodes' addresses from their machine configuration.
func (s Stack) checkAddressesKnown(ctx context.Context, configs map[api.Role]string, node api.Identity) error {
	st, err := s.Status(ctx)
	if err != nil {
		return err
	}
	MarkOutdated(&st, configs)
	names := slices.DeleteFunc(Outdated(st.Nodes), func(name string) bool { return name == node.Name })
	if len(names) == 0 {
		return nil
	}
	return WithNext(fmt.Errorf("%s; it may contain old addresses of main nodes", OutdatedText(names)), "%s replaces main and data nodes, and %s the workers", "roll", "roll workers")
}

// networkGoes reports whether the network will be deleted, and everything in it. Then no other nodes are left to protect.
func networkGoes(losses []Loss) bool {
	return slices.ContainsFunc(losses, func(l Loss) bool { return l.Name == LossNetwork })
}

// deleted returns the names of a role's nodes that are deleted and not replaced.
func deleted(losses []Loss, role api.Role) []string {
	var names []string
	for _, l := range losses {
		if l.Action == engine.OpDelete && strings.HasPrefix(l.Name, string(role)+"-") {
			names = append(names, l.Name)
		}
	}
	return names
}
