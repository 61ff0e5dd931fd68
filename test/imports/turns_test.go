package imports

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stops are the calls that stop, restart or delete a node, by the packages in which they mean that. The drivers and the
// agents behind these calls only obey.
var stops = map[string]*regexp.Regexp{
	"ops/...": regexp.MustCompile(`\.[Ee]nd\(ctx, |(Machines|[sS]lots)\.Replace\(|^r\.Renew\(|\.op\.ContinuedBy\(|` +
		`\.Remove(Workers|MainNodes|Stray)\(|\.Destroy\(`),
	"cli/...":                    regexp.MustCompile(`\.End\(ctx, |(Machines|[sS]lots)\.Replace\(|\.Park\(|\.RemoveMainNodes\(`),
	"controller/...":             regexp.MustCompile(`\.End\(g?ctx, |^spares\.Set\(|^machines\.Report\(`),
	"kinds/maintenance/chaos":    regexp.MustCompile(`\.crash\(`),
	"kinds/maintenance/patching": regexp.MustCompile(`^l\.send\(`),
	"clouds/servers":             regexp.MustCompile(`^installNode\(|\.release\(`),
	"clouds/localcloud":          regexp.MustCompile(`\.(retire|stopNode|removeMachines|KillContainer|ContainerKill|ContainerStop|ContainerRestart)\(`),
}

// way is how a function with such a call gets a turn: the function in calls asks first, and then calls acts.
type way struct {
	of             string // the commands and routes that come here
	in, asks, acts string
}

// withTurn lists the functions that only stop a node in its turn.
var withTurn = map[string]way{
	"ops/machines.Roll.end":                      {"roll, ca rotate", "ops/machines.Roll.replace", "r.awaitTurn(", "r.end("},
	"ops/provision.Renewal.apply":                {"roll with the engine", "ops/machines.Roll.replace", "r.awaitTurn(", "r.end("},
	"ops/machines.WorkerRoll.step":               {"up, roll workers", "ops/machines.WorkerRoll.step", "TakeTurn(", "r.end("},
	"ops/provision.Update.provision":             {"up on a cloud", "ops/provision.Update.Run", "u.awaitTurn(", "u.provision("},
	"clouds/servers.update.start":                {"up on servers", "clouds/servers.update.upgrade", "u.await(ctx, u.AwaitTurn", "u.start("},
	"clouds/servers.update.remove":               {"up on servers", "clouds/servers.update.remove", "u.await(ctx, u.Vacate", "u.release("},
	"clouds/localcloud.Cloud.apply":              {"a local up", "clouds/localcloud.Cloud.converge", "wait(waits, c.Vacate", "c.apply("},
	"clouds/localcloud.Cloud.begin":              {"a local up", "clouds/localcloud.Cloud.converge", "wait(waits, c.Vacate", "c.apply("},
	"clouds/localcloud.Cloud.outgrow":            {"a local up", "clouds/localcloud.Cloud.converge", "wait(waits, c.Vacate", "c.outgrow("},
	"controller/scaling.API.scale":               {"scale, PUT /v1/workers", "controller/scaling.API.scale", "h.vacate(", "h.Workers.End("},
	"controller/scaling.Scaler.scaleWorkers":     {"autoscaling", "controller/scaling.Scaler.scaleWorkers", "sc.TakeTurn.of(", "group.End("},
	"kinds/maintenance/chaos.keeper.start":       {"chaos, POST /v1/chaos, the schedule", "kinds/maintenance/chaos.keeper.start", "k.takeTurn(", "k.crash("},
	"kinds/maintenance/patching.leader.carryOut": {"reboot, POST /v1/maintenance, the window", "kinds/maintenance/patching.leader.step", "l.survey(", "l.carryOut("},
}

// asking lists the further calls that lead from those in withTurn to disruption.Stack.Grant.
var asking = map[string]string{
	"ops/machines.Roll.awaitTurn":                 "AwaitTurn(",
	"ops/machines.Restart.AwaitTurn":              "AwaitTurn(",
	"ops/machines.Vacate":                         "HandOver(",
	"ops/machines.HandOver":                       "AwaitTurn(",
	"ops/machines.AwaitTurn":                      "TakeTurn(",
	"ops/machines.TakeTurn":                       "s.API.TakeTurn(",
	"ops/provision.Update.awaitTurn":              "machines.AwaitTurn(",
	"controller/scaling.API.vacate":               "h.TakeTurn.of(",
	"kinds/maintenance/disruption.keeper.take":    "s.Grant(",
	"kinds/maintenance/chaos.keeper.takeTurn":     "stack.Grant(",
	"kinds/maintenance/patching.leader.addHealth": "stack.Grant(",
}

const (
	wholeStack = "destroy, stack stop and a new network take all nodes down, so none is left to protect"
	noQuorum   = "the restore of etcd repairs a stack whose controllers cannot answer"
	emptySpare = "the spare has no assignment"
	obeys      = "it only carries out a call that is in these lists"
)

// withoutTurn lists the exceptions, with their reasons. Two more are branches of functions in withTurn: the only main
// node, and `up --force-restart` while the controllers are silent.
var withoutTurn = map[string]string{
	"ops/provision.Destroy.resources":     wholeStack,
	"ops/orphans.Finder.RemoveWorkers":    wholeStack,
	"ops/orphans.Finder.Prepare":          wholeStack,
	"clouds/servers.Cloud.Destroy":        wholeStack,
	"clouds/servers.Cloud.Sweep":          wholeStack,
	"clouds/localcloud.Cloud.RemoveGroup": wholeStack,
	"clouds/localcloud.Cloud.endMains":    wholeStack,
	"clouds/localcloud.Cloud.stopRoles":   wholeStack,
	"cli/upcmd.runStackStop":              wholeStack,

	"ops/etcdrestore.Recovery.Run":      noQuorum,
	"clouds/localcloud.RemoveMainNodes": noQuorum,

	"controller/scaling.SpareKeeper.setSpares": emptySpare,
	"clouds/localcloud.keeper.removeSpares":    emptySpare,

	"ops/machines.WorkerRoll.end":      obeys,
	"controller/fleet.Group.End":       obeys,
	"clouds/localcloud.Slots.Replace":  obeys,
	"clouds/localcloud.Cloud.retire":   obeys,
	"clouds/localcloud.Cloud.stopNode": obeys,

	"ops/machines.WorkerRoll.discard":                   "the worker is outdated and broken, and serves no client",
	"ops/orphans.Finder.Sweeping":                       "the state lacks the machine, and the controllers confirm that the stack does without it",
	"controller/fleet.checkBoots":                       "the machine has never joined",
	"clouds/localcloud.Cloud.rehouse":                   "the node has failed to start",
	"kinds/maintenance/patching.leader.releaseStopping": "the server's own shutdown has begun, and cannot be refused",
	"kinds/maintenance/patching.leader.alignSchedules":  "its order only changes a timer",
}

// TestNodesOnlyStopInTheirTurn fails for new code that stops a node, until one of the lists above has it.
func TestNodesOnlyStopInTheirTurn(t *testing.T) {
	t.Parallel()
	calls := callsByFunction(t)
	first := func(function, call string) int {
		return slices.IndexFunc(calls[function], func(c string) bool { return strings.HasPrefix(c, call) })
	}

	for function := range calls {
		_, hasTurn := withTurn[function]
		if call := stopIn(function, calls[function]); call != "" && !hasTurn && withoutTurn[function] == "" {
			t.Errorf("%s stops a node with %s: take its turn first, and add the function to withTurn", function, call)
		}
	}

	for function, w := range withTurn {
		if asks := first(w.in, w.asks); asks < 0 || first(w.in, w.acts) < asks {
			t.Errorf("%s (%s) bypasses the turn: %s must call %s…) before %s…)", function, w.of, w.in, w.asks, w.acts)
		}
	}
	for function, call := range asking {
		if first(function, call) < 0 {
			t.Errorf("%s no longer asks for a turn with %s…)", function, call)
		}
	}

	listed := slices.Concat(slices.Collect(maps.Keys(withTurn)), slices.Collect(maps.Keys(withoutTurn)))
	for _, function := range listed {
		if stopIn(function, calls[function]) == "" {
			t.Errorf("%s stops no node: remove it from its list", function)
		}
	}
}

// stopIn returns the first of a function's calls that stops a node, or "".
func stopIn(function string, calls []string) string {
	name, _, _ := strings.Cut(function, ".")
	for place, pattern := range stops {
		if at := slices.IndexFunc(calls, pattern.MatchString); at >= 0 && matches(place, name) {
			return calls[at]
		}
	}
	return ""
}

// callsByFunction returns the calls in each function below internal, in their order. The keys are PACKAGE.TYPE.NAME.
func callsByFunction(t *testing.T) map[string][]string {
	t.Helper()
	calls := map[string][]string{}
	for name, p := range packages(t) {
		name, internal := strings.CutPrefix(name, "internal/")
		if !internal || strings.HasSuffix(name, "test") {
			continue
		}
		for _, file := range p.GoFiles {
			f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, decl := range f.Decls {
				function := name + "." + nameOf(decl)
				calls[function] = append(calls[function], callsIn(decl)...)
			}
		}
	}
	return calls
}

func nameOf(decl ast.Decl) string {
	f, isFunction := decl.(*ast.FuncDecl)
	switch {
	case !isFunction:
		return "var"
	case f.Recv == nil:
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

func callsIn(decl ast.Decl) (calls []string) {
	for n := range ast.Preorder(decl) {
		if call, ok := n.(*ast.CallExpr); ok {
			calls = append(calls, types.ExprString(call))
		}
	}
	return calls
}
