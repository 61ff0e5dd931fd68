package stacks

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestReference checks the tables of keys in docs/reference/spec.md.
func TestReference(t *testing.T) {
	t.Parallel()
	const file, mark = "../docs/reference/spec.md", "<!-- made by go test ./stacks -run TestReference -update -->\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, tables, found := strings.Cut(string(text), mark)
	if !found {
		t.Fatalf("%s has no line %s", file, mark)
	}
	if *update {
		if err := os.WriteFile(file, []byte(before+mark+referenceTables()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(referenceTables(), tables); diff != "" {
		t.Errorf("%s (-want +got, -update rewrites it):\n%s", file, diff)
	}
}

// referenceTables returns a table of the single keys at the top level, and one for each mapping there.
func referenceTables() string {
	const head = "| Key | Value | Default | Meaning |\n|---|---|---|---|\n"
	single, mappings := "\n## General\n\n"+head, ""
	for _, k := range keys() {
		_, name, nested := strings.Cut(k.path, ".")
		switch {
		case nested:
			mappings += referenceRow(name, k)
			for _, item := range k.items {
				mappings += referenceRow(name+"[]."+item.path, item)
			}
		case k.field == nil:
			mappings += fmt.Sprintf("\n## `%s`\n\n%s\n\n%s", k.path, k.doc, head)
		default:
			single += referenceRow(k.path, k)
		}
	}
	return single + mappings
}

func referenceRow(name string, k key) string {
	initial := defaults()
	value, preset := k.want, ""
	if k.field == nil {
		value = "a mapping"
	}
	switch d := k.schema(&initial).Default.(type) {
	case nil:
	case []string:
		preset = "`[" + strings.Join(d, ", ") + "]`"
	default:
		preset = fmt.Sprintf("`%v`", d)
	}
	if k.required {
		preset = "required"
	}
	escape := strings.NewReplacer("|", `\|`, "<", `\<`, "\n", " ").Replace
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, escape(value), preset, escape(k.doc))
}
