package child

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

func TestErrorsQuoteTheComplaint(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	_, withOutput := Output(ctx, "sh", "-c", "echo secret; echo broken >&2; exit 3")
	long := "first" + strings.Repeat("x", 5000)
	for _, c := range []struct {
		err  error
		want string
	}{
		{withOutput, "sh: exit status 3: broken"},
		{Run(ctx, "/bin/sh", "-c", "echo broken; exit 1"), "sh: exit status 1: broken"},
		{Run(ctx, "false"), "false: exit status 1"},
		{Feed(ctx, long, "sh", "-c", "cat; exit 1"), "sh: exit status 1: " + long[:maxLine]},
	} {
		if _, exited := errors.AsType[*exec.ExitError](c.err); !exited || fmt.Sprint(c.err) != c.want {
			t.Errorf("got %v, want %s", c.err, c.want)
		}
	}
	if err := Run(ctx, "no-such-program"); !errors.Is(err, exec.ErrNotFound) {
		t.Errorf("a missing program gives %v", err)
	}
	if all, err := Transcript(ctx, "sh", "-c", "seq 99; echo broken >&2; exit 1"); strings.Count(all, "\n") != 100 || err == nil {
		t.Errorf("the transcript is %q: %v", all, err)
	}
	if out, err := Output(ctx, "sh", "-c", "echo result; echo warning >&2"); out != "result\n" || err != nil {
		t.Errorf("the output is %q: %v", out, err)
	}
}
