package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/stacks"
)

// Of returns the servers of a spec.
func Of(spec *stacks.Spec) []Server {
	return lists.Map(spec.Group(api.RoleMain), func(node api.Identity) Server {
		s := spec.Servers[node.Name]
		return Server{Identity: node, SSH: s.SSH, Public: s.Address, Machine: s.Machine}
	})
}

// Survey checks the servers of a spec without changing them, and notes in the spec which machine each of them is.
// Its error has all problems.
func (c *Cloud) Survey(ctx context.Context, spec *stacks.Spec, stackID string, last State) error {
	if problems := spec.ExampleValues(); len(problems) > 0 {
		return &stacks.SpecError{Problems: problems, Next: "replace these values, and run the command again"}
	}
	spec.Away = nil
	servers := Of(spec)
	reports := c.inspectAll(ctx, servers)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	problems := processorClashes(spec, reports)
	owners := map[string]string{}
	for _, s := range servers {
		r := reports[s.Name]
		before, _ := lists.Find(last.Installed, func(old Server) bool { return old.Name == s.Name })
		machine, found := r.identify(spec, stackID, s, before, last.Lost)
		if other := owners[r.hardware]; other != "" && r.err == nil && r.owner.machine == "" {
			found = []string{"is the same machine as " + other + ": list each server once"}
		}
		owners[r.hardware] = s.Name
		for _, problem := range found {
			problems = append(problems, s.Name+": "+problem)
		}
		if r.away() && len(found) == 0 {
			spec.Away = append(spec.Away, s.Name)
			c.Warn("%s is away, and gets its changes from a later up: %s.", s.Name, r.err)
		}
		if r.owner.machine == "" && slices.Contains(untestedSystems, r.system) {
			c.Warn("%s runs %s, on which devctl is untested. `up` tries a container there before the server gets data.",
				s.Name, strings.Replace(r.system, "ubuntu", "Ubuntu", 1))
		}
		spec.Servers.SetMachine(s.Name, machine)
	}
	if len(problems) > 0 {
		return fmt.Errorf("the servers cannot take stack %q, nothing was changed:\n  %s",
			spec.Stack, strings.Join(problems, "\n  "))
	}
	switch {
	case c.Restoring:
		return c.checkLost(ctx, stackID, leaving(Of(spec), last.Installed))
	case last.Formed:
		return checkMajority(Of(spec), last.Installed)
	}
	return nil
}

// checkLost keeps a restore from removing servers that still have their data.
func (c *Cloud) checkLost(ctx context.Context, stackID string, gone []Server) error {
	alive := lists.Filter(gone, func(s Server) bool { return c.inspect(ctx, s.SSH).runs(stackID, s) })
	if len(alive) > 0 {
		return fmt.Errorf("nothing was restored: the spec lacks the running servers of %s; change it back", names(alive))
	}
	return nil
}

// Advice for a server that already runs a stack.
const (
	importState = "`devctl stack import --from-servers` fetches that state"
	secondApp   = "to add a second app, list it in devctl:apps of that stack's spec, and run `devctl deploy --app NAME` here"
)

// identify returns the ID of the machine's installation, or the one that it will get. before is the node in the state.
func (r report) identify(spec *stacks.Spec, stackID string, s, before Server, lost []Server) (machine string, problems []string) {
	const wipe = "`devctld uninstall` on the server deletes that with its data"
	// It is not random, so that a saved plan and a repeated update find the same one.
	next := hash(r.hardware, s.Name, before.Machine)
	for slices.ContainsFunc(lost, func(old Server) bool { return old.Machine == next }) { // the others would stop it
		next = hash(next)
	}
	machine = r.owner.machine
	var problem string
	switch {
	case before.Address != "" && before.Address != s.Address:
		problem = "cannot leave its address " + before.Address + ": change devctl:network.cidr back"
	case r.away() && before.SSH == s.SSH:
		return before.Machine, nil
	case r.err != nil:
		problem = r.err.Error()
	case machine == "":
		return next, r.clashes(spec)
	case r.owner.stack != s.Stack:
		problem = fmt.Sprintf("belongs to stack %q, and a server runs one stack: %s", r.owner.stack, secondApp)
	case r.owner.stackID != stackID:
		problem = "runs a stack of this name with another state: " + importState + "; " + secondApp
	case r.owner.node != s.Name:
		problem = "is " + r.owner.node + " of this stack: a server keeps its name until you remove it"
	case machine != before.Machine && machine != next:
		problem = "still has the node from before its replacement: " + wipe
	default:
		return machine, r.takenPorts(spec, true)
	}
	return "", []string{problem}
}

// checkMajority refuses an update after which too few servers have etcd's data.
func checkMajority(wanted, installed []Server) error {
	gone := leaving(wanted, installed)
	switch {
	case 2*len(gone) < len(installed), len(gone) == 0:
		return nil
	case len(gone) == len(installed):
		return errors.New("no server in the spec has the stack's data, nothing was changed: if the old servers are lost, " +
			"run `devctl destroy --no-backup` and `devctl recover`; if not, change the spec back")
	case len(wanted) == 1:
		return errors.New("a stack cannot go back to one server, nothing was changed: " +
			"keep three, or move the data with `devctl destroy` and `devctl recover`")
	}
	return fmt.Errorf("etcd would lose its quorum without %s, nothing was changed: change one server at a time; "+
		"if they are lost, run `devctl etcd snapshot restore --latest`", names(gone))
}

// leaving returns the installed servers that are removed or replaced.
func leaving(wanted, installed []Server) []Server {
	return lists.Filter(installed, func(s Server) bool { return !slices.ContainsFunc(wanted, s.is) })
}

func names(servers []Server) string {
	return strings.Join(lists.Map(servers, func(s Server) string { return s.Name }), ", ")
}
