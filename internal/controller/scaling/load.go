package scaling

import (
	"slices"

	"devctl/api"
	"devctl/internal/controller/autoscale"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/capacity"
	"devctl/internal/planner"
	"devctl/units"
)

// measured is a state with the load of its workers. It translates both for package autoscale.
type measured struct {
	state.State
	readings map[string]api.NodeUsage
	loads    map[string]api.Load
}

// byService returns how many processors each ready instance keeps busy.
func (m measured) byService() map[string][]float64 {
	out := map[string][]float64{}
	for _, a := range m.Assignments {
		cpu, known := m.loads[a.Node].Units[a.Unit]
		if known && a.Instance != nil && !a.Once() && !a.Retires() && m.Units[a.Node][a.Unit].Ready() {
			out[a.Service] = append(out[a.Service], cpu)
		}
	}
	return out
}

// stack describes the workers. machines and wanted are those of their group.
func (m measured) stack(machines []string, wanted int) autoscale.Stack {
	d, current := planner.Sorted(m.Target(), m.Assignments)
	leaving, workers := m.Scaling.Progress.Leaving, m.workers(d, current)
	out := autoscale.Stack{
		Limits: m.WorkerLimits(), Wanted: wanted, Moving: moving(m.State), Settled: m.Told.Settled == m.Deployed,
		Updating: len(m.Changed()) > 0 || len(m.Missing()) > 0 || rolling(m.State),
	}
	for _, id := range d.ServiceWorkers() {
		n, live := m.Node(id.Name)
		if !live {
			continue
		}
		out.Running++
		_, known := m.loads[n.Name]
		switch w := workers[n.Name]; {
		case n.Name == leaving:
			out.Kept, out.Vacated = w.Needed, known && !w.Task && !hasInstances(m.State, n.Name) && !stopping(m.State, n)
		case !known || n.Leaving || w.Memory <= 0 || slices.Contains(d.Drained, n.Name) || !slices.Contains(machines, n.ID):
			out.Updating = true
		default:
			out.Workers = append(out.Workers, *w)
		}
	}
	out.Updating = out.Updating || len(machines) != out.Running
	return out
}

// workers returns the workers by name, with the instances that they have once all moves are done.
func (m measured) workers(deployment api.Target, current []api.Assignment) map[string]*autoscale.Worker {
	workers := map[string]*autoscale.Worker{}
	needed := capacity.NeededSpares(deployment, current, m.Spares)
	for _, node := range deployment.ServiceWorkers() {
		worker := &autoscale.Worker{
			Name:       node.Name,
			Processors: float64(m.readings[node.Name].Processors),
			Memory:     deployment.Sizes[node.Name],
			CPU:        m.loads[node.Name].Node,
			Task: m.readings[node.Name].Commands > 0 ||
				slices.ContainsFunc(m.Runs.Due, func(run api.Run) bool { return run.Node == node.Name }),
		}
		if deployment.Workers == nil {
			worker.Processors = 1 // each local worker sees all processors of the host, but shares them
			worker.Needed = !deployment.IsSpare(node.Name) || slices.Contains(needed, node.Name)
		}
		workers[node.Name] = worker
	}

	// Take the load of each instance from the worker that has it now.
	used := map[string]float64{} // by unit
	for _, a := range current {
		worker := workers[a.Node]
		cpu := m.loads[a.Node].Units[a.Unit]
		switch {
		case worker == nil:
		case a.Once():
			worker.Task = true
		case kinds.Balances(a):
			worker.Needed = true
		case a.Instance != nil:
			worker.CPU -= cpu
			used[a.Unit] += cpu
		}
	}

	// Add it to the worker that will have it.
	for _, instance := range capacity.Schedule(deployment, current).Instances {
		worker := workers[instance.Node.Name]
		if worker == nil {
			continue
		}
		cpu := used[instance.Unit()]
		worker.CPU += cpu
		worker.Reserved += instance.Reserved()
		switch {
		case len(instance.Service.Stored()) > 0:
			worker.Needed = true
		case instance.Service.Global:
			worker.Global += cpu
			worker.GlobalMemory += instance.Reserved()
		default:
			worker.Instances = append(worker.Instances, autoscale.Instance{
				Name: instance.Name(), Service: instance.Service.Name, CPU: cpu, Memory: instance.Reserved(),
			})
		}
	}
	return workers
}

// hasInstances reports whether a node has an instance that does not run on every worker.
func hasInstances(s state.State, node string) bool {
	return slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
		if a.Node != node || a.Instance == nil {
			return false
		}
		service := s.Deployment.Service(a.Service)
		return service == nil || !service.Global
	})
}

// moving reports whether instances from Compose files start or stop.
func moving(s state.State) bool {
	counts := func(a api.Assignment) bool { return a.Instance != nil && !a.Once() && units.IsFromCompose(a.Unit) }
	starts := func(a api.Assignment) bool {
		reported, live := s.Units[a.Node]
		return counts(a) && live && !reported[a.Unit].Ready() && !s.Fails(a)
	}
	return slices.ContainsFunc(s.Assignments, starts) || slices.ContainsFunc(s.Operations(), func(op planner.Operation) bool { return counts(op.Assignment) })
}

// rolling reports whether some workers have another configuration than others.
func rolling(s state.State) bool {
	configs := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Has(api.RoleWorker) {
			configs[n.Config] = true
		}
	}
	return len(configs) > 1
}
