package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
)

const allowDataLoss = "allow-data-loss"

// AddAllowDataLoss adds --allow-data-loss to a command that has its Args already.
func AddAllowDataLoss(cmd *cobra.Command, allowed *deploy.AllowedLoss) {
	value := &lossFlag{allowed: allowed, flags: cmd.Flags()}
	flag := cmd.Flags().VarPF(value, allowDataLoss, "", "let services leave their volumes or databases; with =NAME,NAME only these")
	flag.NoOptDefVal = "true"
	session.BindToEnvironment(flag)

	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if allowed.All && value.argsBefore < len(args) {
			allowed.Next = args[value.argsBefore]
		}
		return ExplainSpace(checkArgs(cmd, args), *allowed)
	}
}

// ExplainSpace adds to an error about the arguments how --allow-data-loss takes names, if an argument follows that flag.
func ExplainSpace(err error, allowed deploy.AllowedLoss) error {
	if err == nil || allowed.Next == "" {
		return err
	}
	return fmt.Errorf("%w; to name what may go, write --%s=%s", err, allowDataLoss, allowed.Next)
}

// lossFlag is the pflag.Value of --allow-data-loss: true, false, or names with commas between them.
type lossFlag struct {
	allowed    *deploy.AllowedLoss
	flags      *pflag.FlagSet
	argsBefore int // how many arguments precede the flag
}

// Type makes the help show no value, which would suggest a space before it.
func (f *lossFlag) Type() string { return "bool" }

// IsBoolFlag makes the help show no default.
func (f *lossFlag) IsBoolFlag() bool { return true }

func (f *lossFlag) String() string { return strconv.FormatBool(f.allowed.All) }

func (f *lossFlag) Set(text string) error {
	f.argsBefore = f.flags.NArg()
	if all, err := strconv.ParseBool(text); err == nil {
		*f.allowed = deploy.AllowedLoss{All: all}
		return nil
	}

	names := lists.Map(strings.Split(text, ","), strings.TrimSpace)
	if slices.Contains(names, "") {
		return errors.New("use true, false, or names such as uploads,cache")
	}
	*f.allowed = deploy.AllowedLoss{Names: append(f.allowed.Names, names...)}
	return nil
}

// losses is the data that services would leave, and what the user has allowed of it.
type losses struct {
	left    []api.LeftData
	settled []string // the names of more data, which is confirmed already or has no content
	allowed deploy.AllowedLoss
}

func (l losses) names() []string {
	return lists.Union(lists.Map(l.left, func(data api.LeftData) string { return data.Name }))
}

// stopping returns the sentences about the data that is not allowed to go.
func (l losses) stopping() (texts []string) {
	for _, data := range l.left {
		if !l.allowed.Allows(data.Name) {
			texts = append(texts, data.Text)
		}
	}
	return texts
}

// unmatched returns a sentence for each allowed name that no data has. It stops nothing, so a command can be repeated.
func (l losses) unmatched() []string {
	names := l.names()
	return lists.Map(lists.Without(l.allowed.Names, slices.Concat(names, l.settled)), func(name string) string {
		return fmt.Sprintf("--%s names %q, but no service leaves data of that name%s.", allowDataLoss, name, suggest.Hint(name, names))
	})
}

func (l losses) warnOfUnmatched(sess *session.Session) {
	for _, text := range l.unmatched() {
		sess.Warnf("%s", text)
	}
}

// WarnOfUnmatched says that the allowed names had no effect on a change that leaves no data.
func WarnOfUnmatched(sess *session.Session, allowed deploy.AllowedLoss) {
	losses{allowed: allowed}.warnOfUnmatched(sess)
}

// refusal returns the error for a user who cannot be asked, or nil if all is allowed. otherwise is the way that keeps the data.
func (l losses) refusal(stack, otherwise string) error {
	stopping := l.stopping()
	if len(stopping) == 0 {
		return nil
	}
	err := fmt.Errorf("services would lack their data on stack %q, so nothing was deployed:\n  %s",
		stack, strings.Join(slices.Concat(stopping, l.unmatched()), "\n  "))
	names := strings.Join(l.names(), ",")
	const next = "%s; if you want this change, add --%s=%s (in CI, set DEVCTL_ALLOW_DATA_LOSS=%[3]s)"
	return ops.WithNext(err, fmt.Sprintf(next, otherwise, allowDataLoss, names))
}

func canAsk(sess *session.Session) bool {
	return sess.Streams.InTerminal && sess.Streams.ErrTerminal && !sess.Global.Yes
}

// ReviewRollback shows the data that a rollback leaves behind. It returns the names of this data if the user allows that.
func ReviewRollback(ctx context.Context, sess *session.Session, left []api.LeftData,
	allowed deploy.AllowedLoss) (names string, _ error) {
	found := losses{left: left, allowed: allowed}
	refusal := found.refusal(sess.Global.Stack, "deploy a correction instead")
	if refusal != nil && !canAsk(sess) {
		return "", refusal
	}

	for _, data := range left {
		sess.Warnf("%s", data.Text)
	}
	found.warnOfUnmatched(sess)

	names = strings.Join(found.names(), ",")
	if refusal == nil {
		return names, nil
	}
	return names, sess.Prompt().Confirm(ctx, "Roll back without this data?")
}
