package provision_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/provision"
	"devctl/internal/pki"
	"devctl/stacks"
)

// rotating is a simulated stack with one node that matters.
type rotating struct {
	ca    pki.Authorities
	node  string // fingerprint of the bundle that its machine has
	stuck bool   // it never gets a certificate from the new authority
	tls   string
	fails int // number of the call that fails
	calls []string
}

func newRotating(t *testing.T) *rotating {
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return &rotating{ca: pki.Authorities{Pair: ca}, node: pki.Bundle(ca.Cert).Fingerprint()}
}

func (s *rotating) trusted() pki.Bundle { return pki.Bundle(s.ca.Cert) }

func (s *rotating) status() api.Status {
	n := api.NodeStatus{Name: "data-1", Role: api.RoleData, Config: s.node, Trust: s.node}
	if s.stuck && s.trusted().Phase() == pki.Switched {
		n.Trust = ""
	}
	return api.Status{Healthy: true, Nodes: []api.NodeStatus{n}}
}

func (s *rotating) call(name string, replaces bool) error {
	if s.calls = append(s.calls, name); len(s.calls) == s.fails {
		return errors.New("interrupted")
	}
	if replaces {
		s.node = s.trusted().Fingerprint()
	}
	return nil
}

func (s *rotating) run(t *testing.T, provider string, finish bool) (pki.Phase, error) {
	project, err := stacks.FindProject("../../..")
	if err != nil {
		t.Fatal(err)
	}
	spec, err := project.Load(provider)
	if err != nil {
		t.Fatal(err)
	}
	return provision.Rotation{
		Spec: spec, Finish: finish, Timeout: time.Millisecond,
		Advance: func(_ context.Context, from pki.Bundle) (err error) {
			if s.node != from.Fingerprint() {
				t.Errorf("a phase began before the node had reached the last one: %q", s.calls)
			}
			if err = s.call("advance", false); err == nil {
				s.ca, err = s.ca.Advance(time.Now())
			}
			return err
		},
		Up: func(_ context.Context, allowed []string) (provision.Running, error) {
			err := s.call(strings.Join(append([]string{"up"}, allowed...), ":"), provider == stacks.ProviderLocal || len(allowed) > 0)
			out := &stacks.Outputs{CACert: s.ca.Cert, Configs: map[api.Role]string{api.RoleData: s.trusted().Fingerprint()}}
			return provision.Running{Outputs: out, Status: s.status()}, err
		},
		Roll: func(_ context.Context, _ *stacks.Outputs, nodes []api.Identity) error {
			return s.call("roll:"+nodes[0].Name, true)
		},
		Connect: func(*stacks.Outputs) (ops.Stack, error) {
			deployed := &api.Deployment{Balancer: api.BalancerSpec{TLS: s.tls}}
			stack, _ := opstest.StackOf(&opstest.Controllers{Statuses: []api.Status{s.status()}, Assigned: api.Assigned{Deployment: deployed}})
			return stack, nil
		},
	}.Run(t.Context(), s.trusted())
}

func TestRotationReplacesNodes(t *testing.T) {
	t.Parallel()
	for provider, step := range map[string]string{
		stacks.ProviderLocal: " advance up", stacks.ProviderAWS: " advance up roll:data-1", stacks.ProviderDigitalOcean: " advance up up:data-1",
	} {
		s := newRotating(t)
		phase, err := s.run(t, provider, false)
		if got, want := strings.Join(s.calls, " "), "up"+strings.Repeat(step, 3); err != nil || phase != pki.Single || got != want {
			t.Errorf("%s: phase %d, error %v, calls %q, want %q", provider, phase, err, got, want)
		}
	}
}

func TestRotationWaitsForClients(t *testing.T) {
	t.Parallel()
	s := newRotating(t)
	s.tls = api.TLSRequired
	for _, finish := range []bool{false, true} {
		phase, err := s.run(t, stacks.ProviderLocal, finish)
		if err != nil || (phase == pki.Added) == finish {
			t.Errorf("finish %v: phase %d, error %v", finish, phase, err)
		}
		before := s.trusted()
		if _, err := s.run(t, stacks.ProviderLocal, finish); err != nil || s.trusted() != before {
			t.Errorf("finish %v: the same command again changed the authorities, or failed: %v", finish, err)
		}
	}
}

// TestRotationContinues interrupts each step, and then runs the command that the error names.
func TestRotationContinues(t *testing.T) {
	t.Parallel()
	for step := 1; step <= 10; step++ {
		s := newRotating(t)
		s.fails = step
		_, err := s.run(t, stacks.ProviderAWS, false)
		if err == nil {
			t.Fatalf("step %d does not exist: %q", step, s.calls)
		}
		s.calls[step-1] = "failed"
		phase, err := s.run(t, stacks.ProviderAWS, strings.Contains(opstest.Explained(err), "--finish"))
		if advances := strings.Count(strings.Join(s.calls, " "), "advance"); err != nil || phase != pki.Single || advances != 3 {
			t.Errorf("phase %d, error %v, calls %q", phase, err, s.calls)
		}
	}
}

func TestRotationLeavesNoNodeBehind(t *testing.T) {
	t.Parallel()
	s := newRotating(t)
	s.stuck = true
	_, err := s.run(t, stacks.ProviderLocal, false)
	if !strings.Contains(opstest.Explained(err), "older certificates are still on data-1") || s.trusted().Phase() != pki.Switched {
		t.Errorf("phase %d, error %v", s.trusted().Phase(), err)
	}
}
