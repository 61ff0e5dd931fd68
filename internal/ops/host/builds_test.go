package host

import (
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/image/dockerfile"
)

func TestJudgeBuilder(t *testing.T) {
	t.Parallel()
	const modern = "FROM a\nCOPY --chmod=755 a b"
	for _, c := range []struct {
		buildKit              bool
		text, verdict, detail string
	}{
		{true, modern, VerdictOK, "BuildKit"},
		{false, "FROM a", VerdictWarn, "old builder"},
		{false, modern, VerdictFail, "web: --chmod in line 2"},
	} {
		builds := []*images.Build{{Services: []string{"web"}, Inline: c.text}}
		got := judgeBuilder(dockerfile.Builder{BuildKit: c.buildKit}, builds)
		namesPackage := strings.Contains(got.Fix, "docker-buildx")
		if got.Verdict != c.verdict || !strings.Contains(got.Detail, c.detail) || namesPackage == c.buildKit {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
