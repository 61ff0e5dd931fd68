package variables

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/google/go-cmp/cmp"
)

func fileWith(t *testing.T, text string) File {
	t.Helper()
	path := filepath.Join(t.TempDir(), ".env.prod")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadFile(path, types.Mapping{}.Resolve)
}

func TestEntriesKeepTheirText(t *testing.T) {
	t.Parallel()
	const text = "# a comment's $X\r\nexport A=${B:-b} # why\r\n\r\nC=\"one\r\nD\r\ntwo\"\r\nE\r\nF='$G' H=1\r\nI=a # plain"
	want := []Entry{
		{Name: "A", Line: 2, Last: 2, Text: "export A=${B:-b} # why", Value: "${B}", Uses: []string{"B"}},
		{Name: "C", Line: 4, Last: 6, Text: "C=\"one\nD\ntwo\"", Value: "one\r\nD\r\ntwo"},
		{Name: "E", Line: 7, Last: 7, Text: "E", Uses: []string{"E"}, Bare: true},
		{Name: "F", Line: 8, Last: 8, Value: "$G"},
		{Name: "H", Line: 8, Last: 8, Value: "1"},
		{Name: "I", Line: 9, Last: 9, Text: "I=a # plain", Value: "a", Plain: true},
	}
	if diff := cmp.Diff(want, fileWith(t, text).InOrder()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestMistakesHaveNoValues(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"A='hidden", "A=${hidden", "hidden!=1"} {
		if err := fileWith(t, text).Mistake; err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLinesAreReadBack(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"", "a", "a b", " a", "$5 #1 ${A}", `it's "so"`, `C:\new\`, "a\r\nb\n", "a # plain", "größer", "a=b:c"} {
		file := fileWith(t, lineFor("A", value)+"\n"+lineFor("B", value)+plainMark)
		if file.Values["A"] != value || file.Values["B"] != value || file.Entries["A"].Plain || !file.Entries["B"].Plain {
			t.Errorf("%q: got %+v", value, file)
		}
	}
}

func TestReplaceKeepsTheRest(t *testing.T) {
	t.Parallel()
	file := fileWith(t, "# why\r\nA=old\r\nB=\"two\r\nlines\"\r\n\r\nA=later\r\nC=3 # kept")

	lines, err := file.replace("prod", map[string]string{"A": "A=new", "B": "", "D": "D=4"})
	if err == nil {
		err = file.write(lines)
	}

	got, _ := os.ReadFile(file.Path)
	if want := "# why\r\n\r\nA=new\r\nC=3 # kept\r\nD=4\r\n"; err != nil || string(got) != want {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}

func TestParseForeign(t *testing.T) {
	t.Parallel()
	got, err := ParseForeign("A='a$b!#c'\nB=\"it's \\$5\\nnow\"\nEMPTY=\n")
	if diff := cmp.Diff(map[string]string{"A": "a$b!#c", "B": "it's $5\nnow", "EMPTY": ""}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}

	for text, want := range map[string]string{
		`A='{"key":"a\\nb"}'`: "A has a backslash", `A="it's\!"`: "A has a backslash", "# nothing": "no line", "a.b=1": "a name must be",
	} {
		if _, err := ParseForeign(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
