package manual

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
)

// load parses a small manual. In its pages, ' stands for a backtick.
func load(t *testing.T, pages map[string]string) *Manual {
	t.Helper()

	files := fstest.MapFS{}
	for name, text := range pages {
		files[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(text, "'", "`"))}
	}

	m, err := Load(Source{Pages: files})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

var searched = map[string]string{
	"README.md":                "# Manual\n[zero-downtime deploys](guides/services.md#update), [TLS](guides/https.md)",
	"guides/https.md":          "# Custom domains\n## Limits\nOne wildcard certificate.\n## TLS",
	"guides/metrics.md":        "# Metrics\n## Limits\nA wildcard, and another wildcard.\n## Limits",
	"guides/services.md":       "# Services\n## Health checks\n'''\n# not a heading\nstart_period: 5s\n'''\n## Update",
	"reference/cli.md":         "# Commands\n## devctl rollback\n## devctl check",
	"reference/metrics.md":     "# All series",
	"dev/decisions/README.md":  "# Decisions",
	"dev/decisions/metrics.md": "# Why\n## Health checks\nIt uses fencing.",
}

func TestFind(t *testing.T) {
	t.Parallel()
	m := load(t, searched)

	for _, tc := range []struct{ why, query, want string }{
		{"a page", "services", "services"},
		{"a page in the singular", "Service", "services"},
		{"a section", "services/update", "services/update"},
		{"a repeated heading", "metrics/limits-1", "metrics/limits-1"},
		{"a guide gets the short name", "metrics", "metrics"},
		{"the page that lost it", "reference/metrics", "reference/metrics"},
		{"a directory's index", "decisions", "decisions"},
		{"the hint of an older version", "docs/" + "guides/services.md#update", "services/update"},
		{"a term of the index", "Zero downtime deploy", "services/update"},
		{"a term comes before a heading", "tls", "https"},
		{"a part of a term", "downtime", "services/update"},
		{"a title", "custom domain", "https"},
		{"a heading for users comes before one for contributors", "health check", "services/health-checks"},
		{"a command", "rollback", "cli/devctl-rollback"},
		{"a whole heading comes before a part of one", "check", "cli/devctl-check"},
		{"several headings", "limits", "https/limits metrics/limits metrics/limits-1"},
		{"text, the most hits first", "wildcard", "metrics/limits https/limits"},
		{"a key in an example", "start_period", "services/health-checks"},
		{"text for contributors", "fencing", "decisions/metrics/health-checks"},
		{"another protocol", "http", ""},
		{"no words", "?!", ""},
	} {
		names := lists.Map(m.Find(tc.query), func(topic *Topic) string { return topic.Name })
		if got := strings.Join(names, " "); got != tc.want {
			t.Errorf("%s: %q finds %q, want %q", tc.why, tc.query, got, tc.want)
		}
	}
}

func TestSuggest(t *testing.T) {
	t.Parallel()
	m := load(t, searched)

	for query, want := range map[string]string{"servcies": "services", "services/old-heading": "services", "kubernetes": ""} {
		if got := m.Suggest(query); got != want {
			t.Errorf("%q suggests %q, want %q", query, got, want)
		}
	}
}

var rendered = map[string]string{
	"guides/other.md": "# Other\n## Part",
	"guides/page.md": `# Page

<!-- a comment -->

Read **the [other page](other.md)**, then
run 'devctl up --allow-replace' and \*wait\*.

## Lists

1. See [a part](other.md#part), [a site](https://example.com) and [a file](../../go.mod).
2. Run:

   '''sh
   devctl status # a long line of code stays whole
   '''

### Tables

| Key | Value |
|---|---|
| 'a\|b' | [above](#lists) |

| Key | Default | Meaning |
|---|---|---|
| port | 80 | the port on which the service listens |
| host | | [above](#lists) |

## Last
`,
}

func TestRender(t *testing.T) {
	t.Parallel()
	m := load(t, rendered)

	const start = `# Page

Read the other page [1], then run
'devctl up --allow-replace' and *wait*.

[1] docs other

## Lists

1. See a part [2], a site [3] and a
   file [4].

2. Run:

       devctl status # a long line of code stays whole

[2] docs other/part
[3] https://example.com
[4] go.mod in the repository of devctl

`
	tables := func(mark string) string {
		return strings.ReplaceAll(`### Tables

Key    Value
'a|b'  above [N]

port
    Default: 80
    Meaning: the port on which the
    service listens

host
    Meaning: above [N]

[N] docs page/lists

`, "N", mark)
	}

	for name, want := range map[string]string{
		"page":        start + tables("5") + "## Last",
		"page/tables": tables("1") + `This is a section of "Page": docs page`,
	} {
		lines := m.Render(m.Lookup(name), Layout{Width: 40, Command: "docs"})
		if diff := cmp.Diff(strings.Split(strings.ReplaceAll(want, "'", "`"), "\n"), lines); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestStylesEndWithTheirLine(t *testing.T) {
	t.Parallel()
	m := load(t, map[string]string{"start.md": "**first second**"})
	style := output.Style{On: true}

	got := m.Render(m.Lookup("start"), Layout{Width: 8, Style: style})
	if diff := cmp.Diff([]string{style.Bold("first"), style.Bold("second")}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
