package stacks

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestSummarize(t *testing.T) {
	t.Parallel()
	var problems []Problem
	for line := range 100 {
		problems = append(problems, Problem{File: "f", Line: line + 1, Message: fmt.Sprint("mistake ", max(line, 9))})
	}
	got := Summarize(problems)
	want := []string{"f:1: mistake 9", "f:2: mistake 9", "f:3: mistake 9 (and 7 more like this)", "f:11: mistake 10"}
	if len(got) != maxShown+1 || !slices.Equal(got[:4], want) || got[maxShown] != "and 43 more" {
		t.Errorf("got %q", got)
	}
}

func TestNoBreakSpaceInSpec(t *testing.T) {
	t.Parallel()
	_, err := Parse("f", []byte("config:\n  devctl:provider:\u00a0local\n"), "a")
	if err == nil || !strings.Contains(err.Error(), `f:2:3: config: is "devctl:provider:\u00a0local"`) {
		t.Errorf("got %v", err)
	}
	// YAML would read this as a key of another program.
	if _, err = Parse("f", []byte(local+"  \u00a0\u00a0\u00a0devctl:domain: a.test\n"), "a"); err == nil || !strings.Contains(err.Error(), `\u00a0devctl:domain": unknown devctl key`) {
		t.Errorf("got %v", err)
	}
}

func TestSecretsAsInAShell(t *testing.T) {
	t.Parallel()
	const value = "s3cret-s3cret-s3cret"
	for _, text := range []string{
		`redis-app="` + value + `"`, "export redis-app='" + value + "' # mine", "redis-app=" + value + "\t# it's mine",
		"\xff\xfe" + strings.Join(strings.Split("redis-app="+value+"\r\n", ""), "\x00") + "\x00",
	} {
		if got, err := specOn(t, ProviderLocal).ParseSecrets("f", []byte(text)); err != nil || got[0].Value != value {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestSpecFromMarkdown(t *testing.T) {
	t.Parallel()
	if _, err := Parse("f", []byte("```yaml\n"+local+"```\n"), "a"); err == nil || !strings.Contains(err.Error(), "remove lines with ```") {
		t.Errorf("got %v", err)
	}
}
