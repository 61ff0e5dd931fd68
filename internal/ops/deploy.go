package ops

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

// Deploy deploys a spec on a stack that is up.
type Deploy struct {
	Rollout
	Spec      *stacks.Spec
	Outputs   *stacks.Outputs
	Latest    func(context.Context) (*stacks.Outputs, error) // reads the outputs again
	Images    *images.Set
	Services  Services
	Recovery  Refill        // nil unless the stack was lost
	previewed *api.Assigned // what ran before an update of the machines, if that is known
}

// Refill gives a new stack the data of a lost one, before its services start.
type Refill interface {
	// Waiting returns the deployment of the stack while it waits for its data.
	Waiting(req api.DeployRequest) api.DeployRequest
	// Run restores the data, and returns the request that then starts the services.
	Run(ctx context.Context, on Rollout, out *stacks.Outputs, req api.DeployRequest) (api.DeployRequest, error)
}

// Rollout sends changes to the controllers, and follows each until the stack is settled.
type Rollout struct {
	Stack    Stack
	Provider string // of the stack, if it is known
	Timeout  time.Duration
	whole    bool // all nodes must be healthy at the end, because machines, shards or passwords change

	Event   func(api.Event)  // shows what happens on the stack
	Status  func(api.Status) // shows the status while the stack is not settled
	Started func()           // called, perhaps more than once, when all units run and only waiting is left
}

// Send deploys a request. It returns the last status, and whether anything had to change.
func (r Rollout) Send(ctx context.Context, req api.DeployRequest) (last api.Status, changed bool, err error) {
	return r.settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return r.Stack.API.Deploy(ctx, req) })
}

// Run waits until the stack is settled. It returns the last status and whether anything had to change.
func (d Deploy) Run(ctx context.Context) (last api.Status, changed bool, err error) {
	d.Stack.Show.Start("Deploying on stack " + d.Spec.Stack)
	req := api.DeployRequest{Deployment: d.Spec.Deployment(d.Images.Deployed(), d.Outputs), Secrets: maps.Clone(d.Outputs.Secrets)}
	vault := vaultOf(d.Outputs)
	var sources []images.Service
	var now api.Assigned
	if len(d.Spec.Services) > 0 || d.previewed != nil {
		if now, err = d.running(ctx, d.Stack.API.Assignments); err != nil {
			return last, false, err
		}
		req.Base = now.Deployed
	}
	if len(d.Spec.Services) > 0 {
		check := func(services []api.Service) error {
			if err := checkPorts(d.Spec, services, d.Outputs); err != nil {
				return err
			}
			return sign(services, d.Spec, d.Outputs, vault)
		}
		if req.Deployment.Services, sources, err = d.provide(ctx, d.Stack.API.Assignments, vault, check); err != nil {
			return last, false, err
		}
		services, err := d.Services.withOthers(req.Deployment.Services, now.Deployment, vault)
		if err != nil {
			return last, false, err
		}
		if len(d.Services.Only) > 0 {
			req.Deployment = *now.Deployment
		}
		d.Spec.AddServices(&req.Deployment, services)
		if err := d.checkPasswords(ctx); err != nil { // images may take minutes
			return last, false, err
		}
		d.warnOfNewHosts(services, slices.Collect(maps.Keys(d.Outputs.Records)))
		maps.Copy(req.Secrets, vault.Values)
		req.Secrets[api.SecretServiceKey] = string(vault.Key)
	}
	if err := d.checkNotOvertaken(ctx, now, req.Deployment.Services); err != nil {
		return last, false, err
	}
	if d.Recovery != nil {
		d.whole = true
		if req, err = d.Recovery.Run(ctx, d.Rollout, d.Outputs, req); err != nil {
			return last, false, err
		}
	}
	last, changed, err = d.Send(ctx, req)
	if err != nil {
		return last, changed, err
	}
	if err := d.saveRecord(ctx, sources, vault); err != nil {
		d.Stack.Say("Offline previews will not know this deployment: %s", err)
	}
	return last, changed, nil
}

// checkPasswords refuses to send passwords that another machine has replaced since they were read.
func (d Deploy) checkPasswords(ctx context.Context) error {
	latest, err := d.Latest(ctx)
	if err != nil || latest == nil || maps.Equal(latest.Secrets, d.Outputs.Secrets) {
		return err
	}
	return WithNext(fmt.Errorf("deploy on stack %q, nothing was deployed: somebody has replaced its passwords in the meantime", d.Spec.Stack), "%s uses the new ones", "deploy")
}

// RunAlone is Run without an update of the machines before it. It refuses a spec that needs other machines, images or egress.
func (d Deploy) RunAlone(ctx context.Context) (last api.Status, changed bool, err error) {
	if err := d.Services.CheckRebuilt(d.Spec.Stack); err != nil {
		return last, false, err
	}
	if err := d.checkSettings(ctx); err != nil {
		return last, false, err
	}
	now, err := d.running(ctx, d.Stack.API.Assignments)
	if err != nil {
		return last, false, err
	}
	if now.Deployment != nil && d.Spec.ManagesMachines() {
		d.Outputs = withAddresses(*d.Outputs, now.Deployment)
	}
	if now.Deployment != nil && len(d.Services.Only) == 0 {
		if err := d.checkMachines(now); err != nil {
			return last, false, err
		}
	}
	return d.Run(ctx)
}

// RunServices is Run for an operator. It only deploys the stack's own services, and needs no secrets in the outputs.
func (d Deploy) RunServices(ctx context.Context) (last api.Status, changed bool, err error) {
	if err := checkOwn(d.Spec); err != nil {
		return last, false, err
	}
	d.Stack.Show.Start("Deploying the services of stack " + d.Spec.Stack)
	now, err := d.running(ctx, d.Stack.API.Services)
	if err != nil {
		return last, false, err
	}
	d.Services.Buckets = bundle.Through(d.Stack.API, d.Services.Buckets)
	vault := remoteVault(ctx, d.Stack)
	services, _, err := d.provide(ctx, d.Stack.API.Services, vault, func(services []api.Service) error {
		keepArchives(now, services)
		return d.checkOperator(now, services)
	})
	if err == nil {
		services, err = d.Services.withOthers(services, now.Deployment, vault)
	}
	if errors.Is(err, errUpload) && ctx.Err() == nil {
		err = WithNext(err, "an admin can deploy this image; once the stack is upgraded, you need no credentials for its cloud")
	}
	if err != nil {
		return last, false, err
	}
	d.warnOfNewHosts(services, api.Hosts(now.Deployment.Services)) // without a deployment, there was a refusal
	req := api.ServicesRequest{Services: services, Secrets: vault.Values, Base: now.Deployed}
	return d.settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return d.Stack.API.DeployServices(ctx, req) })
}

// running asks what runs before the deployment.
func (r Rollout) running(ctx context.Context, question func(context.Context) (api.Assigned, error)) (api.Assigned, error) {
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	now, err := question(limited)
	if err != nil && ctx.Err() == nil {
		err = WithNext(fmt.Errorf("find out what runs on stack %q: %w", r.Stack.Name, err), "%s shows more", "status")
	}
	return now, err
}

// Passwords puts the passwords in Outputs into use, and changes nothing else on the stack. The old ones stay valid for the time in
// keep.
func (d Deploy) Passwords(ctx context.Context, keep time.Duration) error {
	d.Stack.Show.Start("Changing passwords on stack " + d.Spec.Stack)
	now, err := d.Stack.API.Assignments(ctx)
	if err == nil && now.Deployment == nil {
		err = errors.New("nothing is deployed yet")
	}
	if err != nil {
		return WithNext(fmt.Errorf("change passwords on stack %q: %w", d.Spec.Stack, err), "%s continues", "up")
	}
	d.whole = true // a lost node would still accept only the old ones
	seconds := int(keep / time.Second)
	req := api.DeployRequest{Deployment: *now.Deployment, Secrets: d.Outputs.Secrets, Keep: &seconds, Base: now.Deployed}
	_, _, err = d.Send(ctx, req)
	return err
}

// settle is Send for any request that starts a deployment.
func (r Rollout) settle(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (last api.Status, changed bool, err error) {
	s := settling{Rollout: r, wake: make(chan struct{}, 1)}
	for again := true; again; again = s.advanced && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		s.advanced = false
		changed, err = s.run(limited, send)
		cancel()
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return s.last, changed, WithNext(ctx.Err(), "the controllers continue: %s shows their progress", "status --watch")
	case err != nil:
		return s.last, changed, s.failure(err)
	case changed:
		r.Stack.Show.Done("Deployed on stack " + r.Stack.Name)
	}
	r.Stack.warnOfFaults(s.last)
	return s.last, changed, nil
}

// settling waits until the deployment runs.
type settling struct {
	Rollout
	last api.Status // the last one seen
	// waited is set if the stack was not settled at first. Events alone do not show this, because they may be about the
	// past.
	waited bool
	// advanced is set if data has moved. That takes as long as its size needs, so the time limit starts again.
	advanced bool
	wake     chan struct{} // something changed in the whole stack: poll now
}

// errSettled stops the event stream when the stack is settled.
var errSettled = errors.New("settled")

// errReplaced means that the stack has got another deployment.
var errReplaced = errors.New("somebody has deployed another version before this one was ready")

// undoneError means that the stack's own services run as before the deployment.
type undoneError struct{ *api.Rollback }

func (e undoneError) Error() string { return e.Unit + " on " + e.Node + " failed" }

// run sends the deployment and follows it until it is settled. It reports whether anything had to change.
func (s *settling) run(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (changed bool, err error) {
	s.Stack.Show.Wait("a controller to answer")
	answer, err := send(ctx)
	if err != nil {
		return false, err
	}
	s.Stack.Show.Wait("the nodes to apply it")
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return s.Stack.API.Events(ctx, answer.Seq, func(e api.Event) error {
			s.Event(e)
			if e.Node == "" {
				select {
				case s.wake <- struct{}{}:
				default: // a poll is already due
				}
			}
			return nil
		})
	})
	g.Go(func() error {
		if err := s.poll(ctx, answer); err != nil {
			return err
		}
		return errSettled // stops the event stream too
	})
	// The same deployment may still have needed repairs.
	err = g.Wait()
	changed = answer.Changed || s.waited
	if errors.Is(err, errSettled) {
		err = nil
	}
	return changed, err
}

// poll asks for the status until the deployment is finished.
func (s *settling) poll(ctx context.Context, sent api.DeployResponse) error {
	revision := sent.Revision
	seen := false // the stack has had this deployment
	for polls := 0; ; polls++ {
		st, err := s.Stack.API.Status(ctx)
		if err != nil {
			return err
		}
		s.last, s.advanced = st, s.advanced || slotsMoved(s.last, st)
		if st.Deployed == revision && s.finished(st, sent) {
			return nil
		}
		undone := st.Rollback != nil && st.Rollback.Deployed == revision
		if undone && st.Deployed != revision && (st.Settled || s.finished(st, sent)) {
			return undoneError{st.Rollback}
		}
		ours := undone || st.Deployed == revision
		if seen && !ours {
			return errReplaced
		}
		seen = ours
		if st.Deployed == revision && !slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.State == api.NodeDegraded }) {
			s.Started()
		}
		s.waited = true
		s.Status(st)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Stack.After(pollEvery * time.Duration(min(1+polls/20, 5))): // a long deployment needs the processors
		case <-s.wake:
		}
	}
}

// finished reports whether a deployment has got as far as it must. It does not wait for the repair of faults that it
// has not caused.
func (r Rollout) finished(st api.Status, sent api.DeployResponse) bool {
	lost := len(st.Lost())
	switch {
	case r.whole:
		return st.Settled && st.Healthy
	case sent.Degraded:
		return st.Applied
	case len(st.Missing) > lost: // new machines still boot
		return false
	}
	return st.Settled || st.Applied && lost > 0 && !slotsMove(st)
}

// failure returns the error of a deployment that did not settle, with the cluster's own explanation.
func (s *settling) failure(err error) error {
	if undone, ok := errors.AsType[undoneError](err); ok {
		return WithNext(fmt.Errorf("deploy on stack %q: %w, so all of your services run as before:\n    %s", s.Stack.Name, err,
			strings.ReplaceAll(undone.Log, "\n", "\n    ")), "correct the service and run %s again", "deploy")
	}
	if errors.Is(err, errReplaced) {
		return WithNext(fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, err), "%s shows how it differs from yours", "deploy --preview")
	}
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Status == http.StatusConflict || refusal.Status == http.StatusForbidden) { // it says what to do
		return fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, refusal)
	}
	if field := api.RefusedField(err); field != "" {
		return fmt.Errorf("deploy: %w", tooOld(s.Stack.Name, s.Provider, field))
	}
	var b strings.Builder
	if errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintf(&b, "deploy on stack %q: not ready after %s", s.Stack.Name, s.Timeout)
	} else {
		fmt.Fprintf(&b, "deploy on stack %q: %s", s.Stack.Name, err)
	}
	if s.last.Stack == "" {
		if errors.Is(err, context.DeadlineExceeded) {
			fmt.Fprintf(&b, ": %s", err)
		}
		return &NextError{Err: errors.New(b.String()), Next: "%s and %s show why. Then run %s", Commands: []string{"logs devctl-controller", "logs etcd", "deploy"}}
	}
	more := "status"
	said := map[string]bool{} // the problems of units, which are shown with their logs
	var units strings.Builder
	for _, n := range s.last.Nodes {
		for _, u := range n.Units {
			if u.Ready() {
				continue
			}
			said[u.On(n.Name)] = true
			units.WriteString("\n  " + u.On(n.Name))
			if message := strings.TrimSpace(u.Message); message != "" {
				units.WriteString(":\n    " + strings.ReplaceAll(message, "\n", "\n    "))
			}
			more = "logs " + n.Name + " " + strings.TrimSuffix(u.Name, ".service")
		}
	}
	for _, problem := range s.last.Problems {
		if !said[problem] {
			b.WriteString("\n  " + strings.ReplaceAll(strings.TrimSpace(problem), "\n", "\n    "))
		}
	}
	b.WriteString(units.String())
	return &NextError{Err: errors.New(b.String()), Next: "%s shows more; then %s tries again", Commands: []string{more, "deploy"}}
}

// checkOperator returns the refusals as an error.
func (d Deploy) checkOperator(now api.Assigned, services []api.Service) error {
	if all := refusals(now, services); len(all) > 0 {
		return fmt.Errorf("an operator cannot deploy this on stack %q:\n  %s", d.Spec.Stack, strings.Join(all, "\n  "))
	}
	return nil
}

// refusal returns the error of a check before the deployment.
func (d Deploy) refusal(format string, args ...any) error {
	return fmt.Errorf("deploy on stack %q, nothing was changed: %s", d.Spec.Stack, fmt.Sprintf(format, args...))
}

// checkSecret refuses a key of the spec whose secret no update has stored yet.
func (d Deploy) checkSecret(key, name string) error {
	if d.Outputs.Secrets[name] != "" {
		return nil
	}
	err := d.refusal("%s needs the secret %s, which is not in the stack's state yet", key, name)
	return WithNext(err, "%s, and then %s", "secrets set "+name, "up")
}

// checkMachines refuses a spec that needs other machines, images or firewall rules than the running deployment.
func (d Deploy) checkMachines(now api.Assigned) error {
	want := d.Spec.Deployment(d.Images.Deployed(), d.Outputs)
	if want.Images != now.Deployment.Images {
		err := d.refusal("devctl or the stack's packages have changed, so the nodes need new images")
		return WithNext(err, "%s sends them", "up")
	}
	if err := checkShardPorts(want, now); err != nil {
		return err
	}
	if !clouds.Driver(d.Spec.Provider).OpenPorts && !reflect.DeepEqual(want.Egress, now.Deployment.Egress) {
		err := d.refusal("devctl:egress has changed, so the cloud's firewall needs other rules")
		return WithNext(err, "%s changes them", "up")
	}
	known := slices.Concat(now.Deployment.Nodes, now.Live)
	for _, n := range want.Nodes {
		if !slices.ContainsFunc(known, func(k api.Identity) bool { return k.Name == n.Name && k.Address == n.Address }) {
			err := d.refusal("the spec has %s at %s, but no such machine runs", n.Name, n.Address)
			return WithNext(err, "%s also changes the machines", "up")
		}
	}
	return nil
}
