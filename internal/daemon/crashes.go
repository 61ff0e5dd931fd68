package daemon

import (
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"devctl/internal/agent/oomwatch"
	"devctl/internal/agent/readiness"
	"devctl/internal/agent/stopkills"
	"devctl/internal/agent/unitlog"
	cgroups "devctl/internal/agent/usage"
	"devctl/units"
)

// killed is podman's exit code for SIGKILL.
const killed = "137"

// programEnd is how an instance or a run of a service has ended.
type programEnd struct {
	unit    string
	attempt readiness.Attempt
	ran     time.Duration
	// These are systemd's $SERVICE_RESULT, $EXIT_CODE and $EXIT_STATUS.
	result, code, status string
	kills                cgroups.Kills
	memoryLimit          uint64 // math.MaxUint64 if it has none
	timeLimit            time.Duration
	failedChecks         int // in a row, if its health check has killed it
}

func endOf(unit string, ran time.Duration, get getter, properties map[string]any) programEnd {
	memoryLimit, _ := properties["MemoryMax"].(uint64)
	timeLimit, _ := properties["TimeoutStartUSec"].(uint64)
	now := time.Now()
	return programEnd{
		unit: unit, ran: ran,
		attempt: readiness.Attempt{Invocation: get("INVOCATION_ID"), Started: now.Add(-ran), Ended: now},
		result:  get("SERVICE_RESULT"), code: get("EXIT_CODE"), status: get("EXIT_STATUS"),
		kills: cgroups.KillsOf(os.DirFS("/"), unit), memoryLimit: memoryLimit,
		timeLimit: time.Duration(timeLimit) * time.Microsecond,
	}
}

// planned reports whether the program has exited on purpose, as some workers do after a number of jobs.
func (e programEnd) planned() bool { return e.result == "success" && e.ran >= steady }

// cause returns the words that follow the service's name.
func (e programEnd) cause() string {
	ran := max(e.ran.Round(time.Second), time.Second)
	switch {
	case e.failedChecks == 1:
		return fmt.Sprintf("was killed after %s, because its health check failed", ran)
	case e.failedChecks > 1:
		return fmt.Sprintf("was killed after %s, because its health check failed %d times in a row", ran, e.failedChecks)
	case e.kills.Count > 0 && e.memoryLimit != math.MaxUint64:
		return fmt.Sprintf("ran out of memory after %s: its limit is %d MiB (mem_limit)", ran, e.memoryLimit>>20)
	case e.kills.Count > 0:
		return fmt.Sprintf("ran out of memory after %s: its node has none left", ran)
	case e.result == "timeout" && units.IsRun(e.unit):
		return fmt.Sprintf("was stopped at its time limit of %s (x-devctl.timeout)", e.timeLimit)
	case e.status == "":
		return "could not start"
	case e.code != "exited", e.status == killed:
		return fmt.Sprintf("was killed after %s", ran)
	case e.status == "0" && !e.planned():
		return fmt.Sprintf("exited with code 0 after %s, but a service must keep running", ran)
	}
	return fmt.Sprintf("exited with code %s after %s", e.status, ran)
}

// noteEnd tells the agent about processes that were killed for memory. It tells the agent and the log of a service why its
// program has ended.
func noteEnd(end programEnd, ofService bool) (err error) {
	if end.kills.Count > 0 {
		err = oomwatch.OfNode.Leave(end.unit, end.kills)
	}

	_, instance := units.InstanceOf(end.unit)
	if instance == "" {
		return err
	}
	err = errors.Join(err, unitlog.Note(end.unit, instance+" "+end.cause()))

	switch {
	case !ofService:
		return err
	case end.planned():
		return errors.Join(err, readiness.OfNode.Forget(end.unit))
	}
	return errors.Join(err, readiness.OfNode.Add(end.unit, end.attempt, end.cause()))
}

// overdue reports whether a program that was asked to stop was killed at the end of its grace period.
func (e programEnd) overdue() bool {
	return e.kills.Count == 0 && (e.status == killed || e.result == "timeout")
}

// noteStop tells the agent and the log of a service whether an instance has stopped in time.
func noteStop(end programEnd) error {
	if !units.IsFromCompose(end.unit) {
		return nil
	}

	err := stopkills.OfNode.Note(end.unit, end.overdue(), time.Now())
	if !end.overdue() {
		return err
	}
	_, instance := units.InstanceOf(end.unit)
	return errors.Join(err, unitlog.Note(end.unit, instance+" was killed, because it did not stop within its stop_grace_period"))
}
