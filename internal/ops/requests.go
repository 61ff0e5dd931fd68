package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/stacks"
)

// scaleAnswer is how long the controllers have to move instances, and to change the number in the cloud.
const scaleAnswer = 5 * time.Minute

// CheckScale refuses to change a number of nodes that is in the spec.
func CheckScale(spec *stacks.Spec, role api.Role, count int) error {
	var err error
	switch group := spec.Nodes.Worker; {
	case role != api.RoleWorker:
		err = fmt.Errorf("the number of %s nodes is in the spec: devctl:nodes.%[1]s.count", role)
	case clouds.Driver(spec.Provider).FixedWorkers && group.Autoscale.CPU == 0, facts.Of(spec.Provider).Anonymous && !spec.ManagesMachines():
		err = fmt.Errorf("the number of workers of stack %q is in the spec: devctl:nodes.worker.min", spec.Stack)
	case count < group.Min || count > group.Max:
		return inputf("stack %q may have %d to %d workers, not %d (devctl:nodes.worker.min and max)", spec.Stack, group.Min, group.Max, count)
	}
	return WithNext(err, "change it there, then %s", "up")
}

// Scale changes the number of workers, and waits until they have joined and the stack is healthy. If ctx ends after the instances
// have moved, the cloud continues.
func (s Stack) Scale(ctx context.Context, cloud facts.Cloud, count int, timeout time.Duration) error {
	asked, cancel := context.WithTimeout(ctx, scaleAnswer)
	defer cancel()
	answer, err := s.API.Workers(asked, api.WorkersRequest{Count: count})
	if err != nil && asked.Err() != nil {
		return WithNext(err, "workers may stay drained: %s continues, and %s lets one take instances again", fmt.Sprint("scale worker ", count), "drain --undo NODE")
	}
	if err != nil {
		return err
	}
	workers := Count(count, "worker", "workers")
	if answer.Minimum {
		workers = "at least " + workers
		s.Say("The workers follow the load, so this number is their minimum until you scale again.")
	}
	enough := func(n int) bool { return n == count || answer.Minimum && n > count }
	if enough(answer.Before) && len(answer.Ended) == 0 {
		s.Show.Start(fmt.Sprintf("Stack %s already has %s", s.Name, workers))
	} else {
		s.Show.Start(fmt.Sprintf("Scaling stack %s from %d to %s", s.Name, answer.Before, workers))
	}
	if len(answer.Ended) > 0 {
		s.Say("%s terminates %s", cloud.Title, strings.Join(answer.Ended, ", "))
	}
	s.Show.Wait(workers + ", and the stack to be healthy")
	last, err := s.wait(ctx, wait{
		who: "workers", until: fmt.Sprintf("there are %d and the stack is healthy", count), timeout: timeout,
		fits: func(st api.Status) bool {
			live := namesOf(st.Nodes, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker && n.State == api.NodeReady })
			return enough(len(live)) && (st.Healthy || st.Applied && len(st.Lost()) > 0)
		},
	})
	switch {
	case errors.Is(err, context.Canceled):
		return WithNext(err, "%s shows the workers", "status --watch")
	case err != nil && answer.Minimum:
		return WithNext(fmt.Errorf("scale to %s: %w", workers, err), "the controllers continue: %s shows their last decision", "status")
	case err != nil:
		return WithNext(fmt.Errorf("scale to %s: %w", workers, err), "%s shows the workers; the group's activity in the "+cloud.Title+" console shows why a machine did not start", "status")
	}
	s.Show.Done(fmt.Sprintf("Stack %s has %s", s.Name, workers))
	s.warnOfFaults(last)
	return nil
}

// holdTimeout is how long a node has to download the image of a service.
const holdTimeout = 10 * time.Minute

// hold lets a node get the image and the files of a service that ends by itself, and returns the unit that holds them.
func (s Stack) hold(ctx context.Context, name string) (api.Assignment, error) {
	run, err := s.API.Run(ctx, api.RunRequest{Service: name, Hold: true})
	if err != nil {
		return api.Assignment{}, WithNext(err, "%s shows its runs", "service show "+name)
	}
	late := time.Now().Add(holdTimeout)
	for polls := 1; ; polls++ {
		now, err := s.visible(ctx)
		if err == nil && time.Now().After(late) {
			err = fmt.Errorf("%w %s", errLate, holdTimeout)
		}
		if err != nil {
			return api.Assignment{}, WithNext(fmt.Errorf("find a node for %s: %w", name, err), "%s shows what it waits for", "status")
		}
		if at := slices.IndexFunc(now.Assignments, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }); at >= 0 {
			return now.Assignments[at], nil
		}
		if polls == healTell {
			s.Say("%s waits for its image, the services that it depends on, or an earlier command", name)
		}
		s.Pause(ctx, pollEvery) // if ctx ends, the next request fails
	}
}

// Run lets a service that ends by itself run once, and waits until it has ended.
func (s Stack) Run(ctx context.Context, name string) error {
	run, err := s.API.Run(ctx, api.RunRequest{Service: name})
	if err != nil {
		return WithNext(err, "%s lists the services, and %s runs a command in a new container of one that runs all the time", "status", "run "+name+" -- COMMAND")
	}
	s.Show.Start("Running " + name)
	for {
		if st, err := s.Status(ctx); err == nil {
			at := slices.IndexFunc(st.Services, func(s api.ServiceStatus) bool { return s.Name == name })
			if at < 0 {
				return fmt.Errorf("%s is no longer part of stack %s", name, st.Stack)
			}
			now := st.Services[at]
			switch {
			case now.Last != nil && now.Last.Number >= run.Number && now.Last.Error != "":
				return WithNext(fmt.Errorf("%s failed on %s:\n%s", name, now.Last.Node, now.Last.Error), "%s shows its whole output", "logs "+name)
			case now.Last != nil && now.Last.Number >= run.Number:
				s.Show.Done("Ran " + name + " on " + now.Last.Node)
				return nil
			case now.Running != nil:
				s.Show.Wait(cmp.Or(now.Running.Node, "a worker"))
			}
		}
		if !s.Pause(ctx, pollEvery) {
			return WithNext(ctx.Err(), name+" continues: %s shows its output", "logs "+name+" -f")
		}
	}
}
