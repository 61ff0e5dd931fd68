package session

import (
	"context"
	"fmt"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/ops"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

// versionTimeout is how long a controller has to name its version.
const versionTimeout = 3 * time.Second

// ControllerHealth is the answer of one controller.
type ControllerHealth struct {
	api.Health
	Address string
	Err     error
}

// AskEachController asks all controllers of a stack at once.
func (s *Session) AskEachController(ctx context.Context, out *stacks.Outputs) []ControllerHealth {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()

	all := make([]ControllerHealth, len(out.Controllers))
	var asked sync.WaitGroup
	for i, address := range out.Controllers {
		asked.Go(func() {
			health, err := s.askController(ctx, *out, address)
			all[i] = ControllerHealth{Health: health, Address: address, Err: err}
		})
	}
	asked.Wait()
	return all
}

func (s *Session) askController(ctx context.Context, out stacks.Outputs, address string) (api.Health, error) {
	out.Controllers = []string{address}
	c, err := s.Dial(&out)
	if err != nil {
		return api.Health{}, err
	}
	defer c.Close()
	return c.Health(ctx)
}

// CheckUpgradable refuses to change the selected stack if it is too old for this devctl. A stack that is not up passes.
func (s *Session) CheckUpgradable(ctx context.Context) error {
	age, out := s.recordedAge(ctx)
	if out == nil && age.Build == "" {
		return nil
	}

	if out != nil && age.NeedsControllers() {
		for _, c := range s.AskEachController(ctx, out) {
			if c.Err == nil {
				age.Controllers = append(age.Controllers, c.Health)
			}
		}
	}
	if age.NeedsStatus() {
		age.Status = s.statusBeforeUpgrade(ctx, out)
	}

	if err := ctx.Err(); err != nil {
		return err
	}
	return age.Check(s.Global.Stack)
}

// CheckUpgraded is CheckUpgradable for a command that updates only some resources, and it also refuses the last release.
// Such an update writes all outputs, so the state would claim configurations and defaults that no machine has.
func (s *Session) CheckUpgraded(ctx context.Context) error {
	if err := s.CheckUpgradable(ctx); err != nil {
		return err
	}
	if age, _ := s.recordedAge(ctx); !age.OfLastRelease() {
		return nil
	}

	err := fmt.Errorf("nothing was changed: stack %q runs devctl %s, and this is %s", s.Global.Stack, version.Last, version.Version)
	return ops.WithNext(err, "upgrade it with %s first. `devctl docs upgrade` has the steps", "up")
}

// CheckRecordedRelease is CheckUpgradable for a repair of silent controllers. It only refuses if the state names an old release.
func (s *Session) CheckRecordedRelease(ctx context.Context) error {
	if age, _ := s.recordedAge(ctx); age.Build != "" {
		return age.Check(s.Global.Stack)
	}
	return nil
}

// recordedAge returns what the state or the access file says. The outputs are nil if they are missing or incomplete,
// which the command itself reports.
func (s *Session) recordedAge(ctx context.Context) (provision.Age, *stacks.Outputs) {
	if s.Global.Access != "" {
		return provision.Age{}, s.Access.Outputs()
	}

	values, err := s.Read(ctx, s.Global.Stack)
	if err != nil || len(values) == 0 {
		return provision.Age{}, nil
	}

	build, _ := values["build"].Value.(string)
	age := provision.Age{Build: build, HasState: true}
	out, err := DecodeOutputs(values)
	if err != nil {
		return age, nil
	}
	return age, out
}

// statusBeforeUpgrade returns the status for an Age. It is empty without an answer, because the update may be the repair.
func (s *Session) statusBeforeUpgrade(ctx context.Context, out *stacks.Outputs) api.Status {
	c, err := s.Dial(out)
	if err != nil {
		return api.Status{}
	}
	defer c.Close()

	st, _ := ops.Ask(ctx, c.Status)
	if _, spec, err := s.Files(); err == nil && !s.Driver(spec.Provider).Rolls {
		ops.MarkOutdated(&st, out.Configs)
	}
	return st
}
