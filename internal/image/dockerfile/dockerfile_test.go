package dockerfile

import (
	"strings"
	"testing"
)

func TestReplace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, target, want string }{
		"scratch":                {text: "FROM scratch\n", want: "FROM scratch\n"},
		"a stage like its image": {text: "from node as node\nFROM node", want: "FROM <node> as node\nFROM node"},
		"continued":              {text: "FROM --platform=$BUILDPLATFORM \\\r\n go:1\r\nRUN a", want: "FROM --platform=$BUILDPLATFORM <go:1>\n\nRUN a"},
		"arguments":              {text: "ARG A=\"db\" V=1\nARG B=$A:${V}\nFROM $B", want: "ARG A=\"db\" V=1\nARG B=$A:${V}\nFROM <db:17>"},
		"an undeclared argument": {text: "FROM db:${V:-2}", want: "FROM <db:2>"},
		"a target":               {text: "FROM a AS one\nFROM b AS two\nFROM c", target: "two", want: "FROM a AS one\nFROM <b> AS two\nFROM c"},
		"an unknown target":      {text: "FROM a", target: "two", want: "FROM a"},
		"the builder's type":     {text: "FROM a:1$BUILDARCH", want: "FROM a:1$BUILDARCH"},
		"the nodes' type": {
			text: "ARG TARGETARCH\nFROM a AS amd64\nFROM b AS arm64\nFROM $TARGETARCH", want: "ARG TARGETARCH\nFROM a AS amd64\nFROM <b> AS arm64\nFROM $TARGETARCH",
		},
		"copies": {
			text: "FROM a\nFROM scratch\nCOPY --from=0 / /\nCOPY --from=b:1 / /", want: "FROM <a>\nFROM scratch\nCOPY --from=0 / /\nCOPY --from=<b:1> / /",
		},
		"mounts": {
			text: "FROM a\nRUN --mount=from=b,target=/b \\\n --mount=target=/c,from=b:2 ls", want: "FROM <a>\nRUN --mount=from=<b>,target=/b \\\n --mount=target=/c,from=<b:2> ls",
		},
		"a script": {text: "FROM a\nRUN <<END\nfrom os import path\nEND", want: "FROM <a>\nRUN <<END\nfrom os import path\nEND"},
	} {
		file, err := Parse(c.text, c.target, "arm64", map[string]string{"V": "17"})
		var names []string
		for _, base := range file.Bases {
			names = append(names, "<"+base.Name+">")
		}
		if got := file.Replace(names); err != nil || got != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestMistake(t *testing.T) {
	t.Parallel()
	if _, err := Parse("ARG A\nFROM ${A", "", "amd64", nil); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("the error is %v", err)
	}
}

func TestRuns(t *testing.T) {
	t.Parallel()
	const cross = "FROM --platform=$BUILDPLATFORM golang AS tools\nFROM tools AS build\nRUN make\n"
	for text, want := range map[string]bool{
		"FROM a\nCOPY . /":                              false,
		"FROM a\nrun make":                              true,
		"FROM a AS unused\nRUN make\nFROM b":            false,
		"FROM a AS parent\nRUN make\nFROM parent":       true,
		cross + "FROM a\nCOPY --from=build / /":         false,
		cross + "FROM a\nCOPY --from=build / /\nRUN id": true,
	} {
		if file, err := Parse(text, "", "arm64", nil); err != nil || file.Runs != want {
			t.Errorf("%q: Runs is %t, and the error is %v", text, file.Runs, err)
		}
	}
}
