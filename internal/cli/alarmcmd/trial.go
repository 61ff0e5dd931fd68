package alarmcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

const (
	// managerStart is how long Alertmanager may take to start. No deployment waits for it.
	managerStart = 2 * time.Minute
	// retryTime is how long a receiver that has failed may still accept the test. Both Alertmanagers try it meanwhile.
	retryTime = 15 * time.Second
	// testTime is how long the alarm fires.
	testTime = time.Minute
)

func newTestCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "test",
		Short: "Send a test alarm",
		Long: `Raises the alarm Test for a minute. It goes to all receivers, and starts the actions that name it.

It waits for each receiver, and fails unless all of them accept the message.`,
		Example:     "  devctl alarms test",
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withAlarms(cmd.Context(), sess, func(c session.AlarmAPI, now api.Alarms) error {
				return sendTest(cmd.Context(), sess, c, now)
			})
		},
	}
}

func sendTest(ctx context.Context, sess *session.Session, c session.AlarmAPI, now api.Alarms) error {
	before, err := awaitManager(ctx, sess, c, now)
	if err != nil {
		return err
	}

	sent, err := c.TestAlarm(ctx)
	if err != nil {
		return err
	}
	sess.Say("The alarm Test fires for a minute. %s", destination(sent.Receivers))

	results, err := awaitDeliveries(ctx, sess, c, before.Deliveries)
	if err != nil {
		return err
	}
	return report(sess, results)
}

// awaitManager waits until an Alertmanager responds. now is the last answer of the controllers.
func awaitManager(ctx context.Context, sess *session.Session, c session.AlarmAPI, now api.Alarms) (_ api.Alarms, err error) {
	if now.Problem != "" {
		sess.Say("Waiting for Alertmanager to start.")
	}
	for waited := time.Duration(0); now.Problem != "" && waited < managerStart; waited += time.Second {
		if now, err = askAgain(ctx, sess, c); err != nil {
			return now, err
		}
	}
	return now, checkKnown(sess, now)
}

// askAgain gets the alarms after a second.
func askAgain(ctx context.Context, sess *session.Session, c session.AlarmAPI) (api.Alarms, error) {
	select {
	case <-ctx.Done():
		return api.Alarms{}, ctx.Err()
	case <-sess.After(time.Second):
		return c.Alarms(ctx)
	}
}

// trial follows the counts of the Alertmanagers during a test.
type trial struct {
	last    map[[2]string]api.Delivery // by Alertmanager and receiver
	results map[string]result          // by receiver
}

// result is what a receiver has done since the test has started.
type result struct{ accepted, failed bool }

func (t trial) note(counts []api.Delivery) {
	for _, now := range counts {
		key, r := [2]string{now.From, now.Receiver}, t.results[now.Receiver]
		if before, known := t.last[key]; known {
			r.accepted = r.accepted || now.Accepted > before.Accepted
			r.failed = r.failed || now.Failed > before.Failed
		}
		t.last[key], t.results[now.Receiver] = now, r
	}
}

// open reports whether a receiver may still accept the test.
func (t trial) open(waited time.Duration) bool {
	for _, r := range t.results {
		if !r.accepted && (!r.failed || waited < retryTime) {
			return waited < testTime
		}
	}
	return false
}

// awaitDeliveries returns the result of each receiver. before has the counts from before the test.
func awaitDeliveries(ctx context.Context, sess *session.Session, c session.AlarmAPI, before []api.Delivery) (map[string]result, error) {
	t := trial{last: map[[2]string]api.Delivery{}, results: map[string]result{}}
	t.note(before)

	for waited := time.Duration(0); t.open(waited); waited += time.Second {
		now, err := askAgain(ctx, sess, c)
		if err != nil {
			return nil, err
		}
		t.note(now.Deliveries)
	}
	return t.results, nil
}

// report prints the result of each receiver, and fails unless all have accepted the test.
func report(sess *session.Session, results map[string]result) error {
	var missed []string
	for _, receiver := range session.SortedKeys(results) {
		switch r := results[receiver]; {
		case r.accepted:
			sess.Say("%s: accepted", receiver)
			continue
		case r.failed:
			sess.Say("%s: refused, or cannot be reached", receiver)
		default:
			sess.Say("%s: no result within a minute", receiver)
		}
		missed = append(missed, receiver)
	}

	if len(missed) > 0 {
		return ops.WithNext(fmt.Errorf("the test alarm has not reached %s", strings.Join(missed, ", ")), "see why: %s", "logs alertmanager")
	}
	return nil
}
