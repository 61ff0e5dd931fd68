package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/ops"
)

// failure returns the error of a deployment that did not settle, with the cluster's own explanation.
func (s *settling) failure(err error) error {
	if s.silence != nil {
		return s.unanswered()
	}
	if s.undone != nil && !errors.Is(err, errReplaced) {
		return s.rolledBack(errors.Is(err, errUndone))
	}
	if errors.Is(err, errReplaced) {
		err := fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, err)
		return ops.WithNext(err, "%s shows how it differs from yours", "deploy --preview")
	}

	refusal, refused := errors.AsType[*api.Error](err)
	if refused && (refusal.Status == http.StatusConflict || refusal.Status == http.StatusForbidden) { // it says what to do
		return fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, refusal)
	}
	if field := api.RefusedField(err); field != "" {
		return fmt.Errorf("deploy: %w", TooOld(s.Stack.Name, s.Provider, field))
	}
	return s.notReady(err)
}

// notReady returns the error of a deployment that was neither refused nor undone. It lists what is unfinished.
func (s *settling) notReady(err error) error {
	var text strings.Builder
	if errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintf(&text, "deploy on stack %q: not ready after %s", s.Stack.Name, s.Timeout)
	} else {
		fmt.Fprintf(&text, "deploy on stack %q: %s", s.Stack.Name, err)
	}

	if s.last.Stack == "" {
		if errors.Is(err, context.DeadlineExceeded) {
			fmt.Fprintf(&text, ": %s", err)
		}
		next := "%s and %s show why. Then run %s"
		if facts.For(s.Provider).Installed {
			next = fmt.Sprintf("open TCP port %d in the firewall of your hosting company. If it is open, ", api.ControllerPort) + next
		}
		commands := []string{"logs devctl-controller", "logs etcd", "deploy"}
		return &ops.NextError{Err: errors.New(text.String()), Next: next, Commands: commands}
	}

	if task, found := lists.Find(s.last.Within("").Services, stillRuns); found && errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintf(&text, ", because %s still runs. The deployment continues when that has ended", task.Name)
		if limit := time.Duration(task.Trigger.Timeout) * time.Second; limit > 0 {
			fmt.Fprintf(&text, ", for which it has %s (x-devctl.timeout)", limit)
		}
		return ops.WithNext(errors.New(text.String()), "%s follows it, and %s waits again", "logs "+task.Name+" -f", "deploy")
	}

	items, more := unfinished(s.last)
	for _, item := range items {
		text.WriteString("\n  " + indent(item))
	}
	return ops.WithNext(errors.New(text.String()), "%s shows more, and %s tries again", more, "deploy")
}

// stillRuns reports whether a service is a task that a deployment waits for, such as a migration, and is at work.
func stillRuns(s api.ServiceStatus) bool {
	return s.Trigger.Once() && !s.Done && s.Pending != nil && s.Pending.Active == "activating" && !s.Pending.Failed() && s.Pending.Crashes == 0
}

// unanswered returns the error of a deployment whose controllers have stopped answering. Their last status is too old
// to explain anything.
func (s *settling) unanswered() error {
	err := fmt.Errorf("deploy on stack %q: %w, so the result is unknown", s.Stack.Name, s.silence)
	if refusal, ok := errors.AsType[*api.Error](s.silence); ok {
		err = fmt.Errorf("%w: %w", err, refusal)
	}
	const next = "check that the machines run and can be reached; the deployment then continues, and %s shows it"
	return ops.WithNext(err, next, "status")
}

// rolledBack returns the error of a deployment that the controllers have given up. complete is set if the earlier
// services run again.
func (s *settling) rolledBack(complete bool) error {
	st := s.last
	st.Rollback = s.undone
	service := failedService(st)
	err := fmt.Errorf("deploy on stack %q: %s failed, so %s:\n    %s", s.Stack.Name, service, afterRollback(st, complete), indent(s.undone.Log))
	if kept := s.undone.Kept; kept != "" {
		const text = "%w\n  The new version of %s stays: a database keeps an image that may have converted its files, " +
			"and finishes its first start"
		err = fmt.Errorf(text, err, kept)
		if slices.Contains(strings.Split(kept, ", "), service) {
			err = fmt.Errorf("%w.\n  To go back, deploy the earlier image of %s: devctl then prints the steps", err, service)
		}
	}
	return withWholeLog(err, service, s.begun)
}

// afterRollback says what runs after a rollback, and which services are down.
func afterRollback(st api.Status, complete bool) string {
	own := st.Within("").Services
	down := lists.Map(lists.Filter(own, api.ServiceStatus.Down), func(s api.ServiceStatus) string { return s.Name })
	services := "your services"
	if st.Rollback.Kept != "" {
		services += ", except for " + st.Rollback.Kept + ","
	}

	var result string
	switch {
	case st.Deployed == st.Rollback.Deployed:
		result = "nothing could be rolled back"
	case !complete:
		result = services + " are still being rolled back"
	case len(own) == 0:
		return "none of your services runs yet"
	case len(down) == 0 && st.Rollback.Kept == "":
		return "all of your services run as before"
	default:
		result = services + " were rolled back"
	}

	switch len(down) {
	case 0:
		return result
	case 1:
		return result + ", and " + down[0] + " is down"
	}
	return result + ", and " + strings.Join(down, " and ") + " are down"
}

// withWholeLog names the command that prints all that a service has logged since a time.
func withWholeLog(err error, service string, since time.Time) error {
	command := fmt.Sprintf("logs %s --since %s", service, since.UTC().Format(time.RFC3339))
	return ops.WithNext(err, "%s shows its whole log", command)
}

func indent(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    ") }

// failedService returns the service that has caused a rollback. An old record only names its unit.
func failedService(st api.Status) string {
	return cmp.Or(st.Rollback.Service, serviceOf(st, st.Rollback.Unit).Name, st.Rollback.Unit)
}

// serviceOf returns the service that a unit belongs to, or one without a name.
func serviceOf(st api.Status, unit string) api.ServiceStatus {
	name := owner.ServiceOf(unit)
	found, _ := lists.Find(st.Services, func(s api.ServiceStatus) bool { return s.Name == name })
	return found
}

// unfinished returns what a deployment still waits for, and the command that shows more. It waits for no other owner.
func unfinished(st api.Status) (items []string, more string) {
	foreign := func(s api.ServiceStatus) bool { return s.Name != "" && owner.OfStatus(s) != owner.Owner{App: st.App} }

	var units []string
	unready := map[[2]string]bool{} // by node and unit
	for _, n := range st.Nodes {
		for _, u := range n.Units {
			if u.Ready() {
				continue
			}
			unready[[2]string{n.Name, u.Name}] = true
			service := serviceOf(st, u.Name)
			if foreign(service) {
				continue
			}
			units = append(units, describe(service.Name, n.Name, u))
			more = "logs " + cmp.Or(service.Name, n.Name+" "+strings.TrimSuffix(u.Name, ".service"))
		}
	}

	for _, c := range st.Conditions {
		service, _ := lists.Find(st.Services, func(s api.ServiceStatus) bool { return c.About == api.AboutService && s.Name == c.Subject })
		if !foreign(service) && !service.Stopped && !unready[[2]string{c.Node, c.Unit}] && c.Code != api.CodeStopKilled { // that stop has ended
			items = append(items, c.String())
		}
	}
	return append(items, units...), cmp.Or(more, "status")
}

// describe says how a unit is that is not ready. service is empty for devctl's own units.
func describe(service, node string, u api.UnitStatus) string {
	text := service + " on " + node
	switch {
	case service == "":
		text = u.On(node)
	case u.Active == "deactivating":
		text += " is still stopping, which may take its stop_grace_period"
	case u.Failed():
		text += " has failed"
	default:
		text += " is not ready yet"
	}
	if u.Message == "" {
		return text
	}
	return text + ":\n" + u.Message
}

// TooOld refuses a deployment with a field that a controller does not know.
func TooOld(stack, provider, field string) error {
	err := fmt.Errorf("a main node of stack %q runs an older devctl, which does not know the setting %q", stack, field)
	if clouds.Driver(provider).Rolls {
		return ops.WithNext(err, "%s replaces the main nodes first", "up")
	}
	return ops.WithNext(err, "remove the setting and run %s, which says how to replace the main nodes. Then add the setting again", "up")
}
