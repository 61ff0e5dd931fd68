// Package instances finds the container of a service for a command, and runs commands and tasks in new ones.
package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops"
)

// Find returns the named instance, or the first one of a service on a node that responds. others are names that the
// command takes too. It also returns a service that has no instance, with an error.
func Find(ctx context.Context, s ops.Stack, name string, others []string) (found api.Assignment, service api.Service, err error) {
	now, err := s.Visible(ctx)
	if err != nil {
		return found, service, ops.WithNext(fmt.Errorf("find service %s: %w", name, err), "%s shows more", "status")
	}
	now = now.WithEnvironments()
	rank := func(a api.Assignment) int {
		if slices.ContainsFunc(now.Live, func(n api.Identity) bool { return n.Name == a.Node }) {
			return a.Instance.Number
		}
		return a.Instance.Number + len(now.Assignments)
	}
	for _, one := range cmp.Or(now.Deployment, &api.Deployment{}).Services {
		others = append(others, one.Name)
		for _, a := range now.Assignments {
			named := one.Name == name || a.Instance != nil && fmt.Sprintf("%s-%d", one.Name, a.Instance.Number) == name
			holdsFiles := a.Once() && one.Trigger == nil // for the command of somebody else
			usable := !holdsFiles && !a.Retires()
			if a.Service == one.Name && named && usable && (found.Instance == nil || rank(a) < rank(found)) {
				found, service = a, one
			}
		}
	}
	switch known := now.Deployment.Service(name); {
	case found.Instance != nil:
		return found, service, nil
	case len(others) == 0:
		return found, service, ops.WithNext(fmt.Errorf("stack %q runs no services of its own", s.Name), "name a Compose file as devctl:services in the spec, and run %s", "deploy")
	case known == nil:
		return found, service, ops.Inputf("stack %q has no %q%s (%s)", s.Name, name, suggest.Hint(name, others), strings.Join(others, ", "))
	default:
		service, err = *known, fmt.Errorf("service %s has no container now, so there is none to enter or to copy", name)
	}
	if service.Trigger != nil {
		return found, service, ops.WithNext(err, "it ends by itself: %s runs a command in a new one", "run "+name+" -- COMMAND")
	}
	if service.Control.Stopped {
		const next = "it is stopped: %s starts it, and %s runs a command in a new container"
		return found, service, ops.WithNext(err, next, "service start "+name, "run "+name+" -- COMMAND")
	}
	return found, service, ops.WithNext(err, "%s shows its instances", "service show "+name)
}

// cancelTimeout is how long a node has to end the container of an interrupted command.
const cancelTimeout = time.Minute

// Command is a command on a node.
type Command struct {
	api.ExecRequest
	Service api.Service // for api.ExecRun without the controllers
}

// Once runs commands in new containers of services.
type Once struct {
	Stack ops.Stack
	// Attach runs a command with the user's streams.
	Attach func(context.Context, Command) error
	// Exec ends the container after an interrupt, and returns an exit code.
	Exec func(context.Context, api.ExecRequest) (int, error)
	Hard context.Context // cancels this too
}

// Run runs argv where the service runs. For a task or a stopped service, the controllers choose the node.
func (o Once) Run(ctx context.Context, name string, argv []string) error {
	found, service, err := Find(ctx, o.Stack, name, nil)
	if service.Trigger != nil || service.Name != "" && found.Instance == nil {
		found, err = hold(ctx, o.Stack, service.Name)
	}
	if err != nil {
		return err
	}
	service = containers.AsAssigned(service, found)
	number := 1 + rand.N[uint16](math.MaxUint16)
	req := api.ExecRequest{Action: api.ExecRun, Node: found.Node, Unit: found.Unit, Number: number, Argv: argv}
	err = o.Attach(ctx, Command{req, service})
	if ctx.Err() != nil { // the end of the connection may not end the container
		ctx, cancel := context.WithTimeout(o.Hard, cancelTimeout)
		defer cancel()
		req.Action = api.ExecCancel
		if code, failed := o.Exec(ctx, req); failed != nil || code != 0 {
			return ops.WithNext(err, "the command may still run: %s", "exec node/"+found.Node+" -- podman ps")
		}
	}
	return err
}

// holdTimeout is how long a node has to download the image of a service.
const holdTimeout = 10 * time.Minute

// hold lets a node get the image and the files of a service without an instance, and returns the unit that holds them.
func hold(ctx context.Context, s ops.Stack, name string) (api.Assignment, error) {
	run, err := s.API.Run(ctx, api.RunRequest{Service: name, Hold: true})
	if err != nil {
		return api.Assignment{}, ops.WithNext(err, "%s shows its runs", "service show "+name)
	}
	late := time.Now().Add(holdTimeout)
	for polls := 1; ; polls++ {
		now, err := s.Visible(ctx)
		if err == nil && time.Now().After(late) {
			err = fmt.Errorf("%w %s", ops.ErrLate, holdTimeout)
		}
		if err != nil {
			return api.Assignment{}, ops.WithNext(fmt.Errorf("find a node for %s: %w", name, err), "%s shows what it waits for", "status")
		}
		if at := slices.IndexFunc(now.Assignments, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }); at >= 0 {
			return now.Assignments[at], nil
		}
		if polls == ops.HealTell {
			s.Say("%s waits for its image, the services that it depends on, or an earlier command", name)
		}
		s.Pause(ctx, ops.PollEvery) // if ctx ends, the next request fails
	}
}

// RunTask lets a service that ends by itself run once, and waits until it has ended.
func RunTask(ctx context.Context, s ops.Stack, name string) error {
	run, err := s.API.Run(ctx, api.RunRequest{Service: name})
	if err != nil {
		return explainRefusedRun(name, err)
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
				return ops.WithNext(fmt.Errorf("%s failed on %s:\n%s", name, now.Last.Node, now.Last.Error), "%s shows its whole output", "logs "+name)
			case now.Last != nil && now.Last.Number >= run.Number:
				s.Show.Done("Ran " + name + " on " + now.Last.Node)
				return nil
			case now.Stopped:
				return ops.WithNext(fmt.Errorf("%s was stopped during its run", name), "%s lets it run again", "service start "+name)
			case now.Running != nil:
				s.Show.Wait(cmp.Or(now.Running.Node, "a worker"))
			}
		}
		if !s.Pause(ctx, ops.PollEvery) {
			return ops.WithNext(ctx.Err(), name+" continues: %s shows its output", "logs "+name+" -f")
		}
	}
}

// explainRefusedRun adds the next step to the error of a task that did not start.
func explainRefusedRun(name string, err error) error {
	refusal, refused := errors.AsType[*api.Error](err)
	switch {
	case refused && refusal.Hint != "":
		return err
	case refused && refusal.Status == http.StatusConflict:
		return ops.WithNext(err, "%s follows that run", "logs "+name+" -f")
	case refused && refusal.Status == http.StatusNotFound:
		const next = "%s lists the services, and %s runs a command in a new container of one that runs all the time"
		return ops.WithNext(err, next, "status", "run "+name+" -- COMMAND")
	}
	return ops.WithNext(err, "%s shows its runs", "service show "+name)
}
