package dockerfile

import (
	"cmp"
	"strings"
	"testing"
)

func online(string) bool  { return true }
func offline(string) bool { return false }

var (
	classic         = Builder{CanGet: online}
	current         = Builder{BuildKit: true, CanGet: online}
	bookworm        = Builder{BuildKit: true, OldEngine: true, CanGet: online}
	bookwormOffline = Builder{BuildKit: true, OldEngine: true, CanGet: offline}
)

const heredoc = "FROM a\nRUN <<END\ncp --link a b\nEND"

func TestAdapt(t *testing.T) {
	t.Parallel()
	const syntax = "# syntax=docker/dockerfile:1\n"
	for name, c := range map[string]struct {
		builder              Builder
		text, want, frontend string // an empty want means the same text
	}{
		"a current engine":       {current, heredoc + "\nCOPY --link a b", "", ""},
		"a heredoc":              {bookworm, heredoc, "", Frontend},
		"the user's frontend":    {bookworm, syntax + heredoc, "", "docker/dockerfile:1"},
		"no download":            {bookwormOffline, syntax + "# escape=`\nFROM a", "# escape=`\n\nFROM a", ""},
		"another language":       {bookwormOffline, "# syntax=team/own\nFROM a", "", "team/own"},
		"a link":                 {bookworm, "FROM a\nCOPY \\\n --link=true a--link b", "FROM a\nCOPY \\\n  a--link b", ""},
		"a link, but no buildx":  {classic, "FROM a\nADD --link a b\n", "FROM a\nADD  a b\n", ""},
		"an option of a program": {bookworm, "FROM a\nRUN cp --link a b", "", ""},
	} {
		if got, frontend := c.builder.Adapt(c.text); got != cmp.Or(c.want, c.text) || frontend != c.frontend {
			t.Errorf("%s: got %q with the frontend %q", name, got, frontend)
		}
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		builder    Builder
		text, want string
	}{
		{classic, "FROM a\nCOPY --link --chown=1 a b", ""},
		{classic, "FROM a\nRUN --mount=type=cache,target=/c ls", "--mount in line 2 of the Dockerfile needs BuildKit"},
		{classic, "FROM a\nCOPY --chmod=755 a b", "--chmod in line 2"},
		{classic, "FROM --platform=$BUILDPLATFORM a", "$BUILDPLATFORM in line 1"},
		{classic, heredoc, "the heredoc in line 2 of the Dockerfile needs BuildKit"},
		{bookwormOffline, heredoc, "the heredoc in line 2 of the Dockerfile needs Docker 23"},
		{bookworm, heredoc, ""},
	} {
		got := cmp.Or(c.builder.Check(c.text, false), &UnsupportedError{}).Problem
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}
