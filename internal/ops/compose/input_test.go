package compose

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"devctl/stacks"
)

// asUTF16 encodes ASCII as Windows PowerShell saves it.
func asUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(text, "\n", "\r\n"), ""), "\x00") + "\x00"
}

func TestFilesFromWindows(t *testing.T) {
	t.Parallel()
	vault := &Vault{}
	services, err := Load(team(files(t, map[string]string{
		"team.yaml": asUTF16("services:\n  a: {image: a, environment: [A], env_file: [vars, {path: raw, format: raw}]}\n"),
		".env":      asUTF16("# mine\nexport A=\"one #1\" # first\n"), "vars": asUTF16("B='two'\nC=${B}s\n"), "raw": asUTF16("D='x'\n"),
	})), nil, vault)
	if err != nil {
		t.Fatal(err)
	}
	if got := vault.open(fmt.Sprint(services[0].Environment)); got != "map[A:(secret) one #1 B:(secret) two C:(secret) twos D:(secret) 'x']" {
		t.Errorf("the environment is %s", got)
	}
}

// numbered repeats a format with the numbers from 0 to n-1.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestWrongFiles(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ file, text, want string }{
		{"team.yaml", "services:\n" + numbered("  s%d: {image: a}\n", 10_000), "team.yaml:1:1: services: has 10000 services, must be at most 500"},
		{"team.yaml", strings.Repeat("a: b\n", 4000), "and 3996 more"},
		{"team.yaml", numbered("key%d: b\n", 6000), "team.yaml:1:1: has 6000 keys in one mapping, must be at most 5000"},
		{"team.yaml", strings.Repeat("#", 3<<20), "team.yaml: is larger than 2 MiB"},
		{"team.yaml", "PK\x03\x04\x00", "team.yaml: is not valid YAML: control characters are not allowed: check that it is the right file"},
		{"team.yaml", "services:\n  a:\n\u00a0\u00a0\u00a0\u00a0image: a\n", `team.yaml:3:1: "\u00a0\u00a0\u00a0\u00a0image": has a no-break space`},
		{"team.yaml", "services:\n  a:\n    image:\u00a0a\n    user: b\n", "that each colon has a normal space after it"},
		{".env", "A='b\n", ".env: line 2: unterminated quoted value"},
		{".env", "A=b\nC=caf\xe9\n", ".env: is not UTF-8 text"},
		{"team.yaml", "apiVersion: v1\nkind: Pod\n", "team.yaml:2:1: kind: is not a key of Compose"},
		{"vars", "\x89PNG", "vars: is not UTF-8 text"},
	} {
		content := map[string]string{"team.yaml": "services: {a: {image: a, env_file: vars}}", "vars": ""}
		content[tc.file] = tc.text
		_, err := Load(team(files(t, content)), nil, &Vault{})
		if !errors.As(err, new(*stacks.SpecError)) || !strings.Contains(err.Error(), tc.want) || len(err.Error()) > 2000 {
			t.Errorf("got %.2000v\nwant %s", err, tc.want)
		}
	}
}

func TestVariablesOfEarlierFiles(t *testing.T) {
	t.Parallel()
	vault := &Vault{}
	services, err := Load(team(files(t, map[string]string{
		"team.yaml": "services: {a: {image: a, env_file: [one, two]}}", "one": `A='x"\n\$y $z'`, "two": "# more\nA=${A}1\nB=${A}2\n",
	})), nil, vault)
	if err != nil {
		t.Fatal(err)
	}
	if got := vault.open(services[0].Environment["B"]); got != `(secret) x"\n\$y $z12` {
		t.Errorf("B is %s", got)
	}
}
