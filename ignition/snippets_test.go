package ignition

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/ignition/ignitiontest"
	"devctl/units"
)

func snippetOf(body string) Snippet {
	return Snippet{Name: "team.bu", Ignition: []byte(`{"ignition": {"version": "3.3.0"}, ` + body + `}`)}
}

func fileSnippet(path, source string) Snippet {
	return snippetOf(fmt.Sprintf(`"storage": {"files": [{"path": %q, "contents": {"source": %q}}]}`, path, source))
}

// noise returns a data URL that gzip cannot shrink.
func noise(size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	return "data:;base64," + base64.StdEncoding.EncodeToString(data)
}

func TestSnippetsAreMergedBeforeTheHash(t *testing.T) {
	t.Parallel()
	c := roleConfig(api.RoleWorker)
	c.Snippets = []Snippet{fileSnippet("/etc/motd", "data:,first"), fileSnippet("/etc/motd", "data:,second")}
	role, err := Role(c)
	if err != nil {
		t.Fatal(err)
	}
	if err := ignitiontest.Validate(t, role.Ignition); err != nil {
		t.Error(err)
	}

	text := string(role.Ignition)
	if role.Hash != Hash(role.Ignition) || !strings.Contains(text, "data:,second") || strings.Contains(text, "data:,first") {
		t.Errorf("the hash is %s, and the config %s", role.Hash, text)
	}
	if !HasUnit(role.Ignition, units.AgentName) || HasUnit(role.Ignition, units.SnippetsName) {
		t.Errorf("want the agent, and no check of units: %s", text)
	}
}

func TestUnitsOfSnippetsAreChecked(t *testing.T) {
	t.Parallel()
	c := roleConfig(api.RoleWorker)
	c.Snippets = []Snippet{snippetOf(`"systemd": {"units": [{"name": "b@.service"}, {"name": "b@1.service"},
		{"name": "masked.service", "mask": true}, {"name": "a.timer", "enabled": true}]}`)}
	role, err := Role(c)
	if err != nil {
		t.Fatal(err)
	}

	const list = "inline: |\n          a.timer\n          b@1.service\nsystemd:"
	if !HasUnit(role.Ignition, units.SnippetsName) || !strings.Contains(string(role.Butane), list) {
		t.Errorf("the config does not check a.timer and b@1.service:\n%s", role.Butane)
	}
}

func TestSnippetsThatDoNotFit(t *testing.T) {
	t.Parallel()
	link := snippetOf(`"storage": {"links": [{"path": "/opt/a", "target": "/srv"}]}`)
	half := noise(MaxSnippetsSize / 2)
	for want, snippets := range map[string][]Snippet{
		"team.bu has not been read": {{Name: "team.bu"}},
		"contradict each other":     {link, fileSnippet("/opt/a/b", "data:,")},
		"the limit is 512 KiB":      {fileSnippet("/etc/a", half), fileSnippet("/etc/b", half)},
	} {
		c := roleConfig(api.RoleWorker)
		c.Snippets = snippets
		if _, err := Role(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestLargeSnippetStaysOutOfUserData(t *testing.T) {
	t.Parallel()
	c := cloudConfig(facts.AWS, api.RoleWorker)
	c.Snippets = []Snippet{fileSnippet("/etc/large", noise(380<<10))}
	role, err := Role(c)
	if err != nil {
		t.Fatal(err)
	}
	machine, err := CloudMachine(role.Ignition, Source{URL: "s3://bucket/secrets"}, api.Identity{Stack: "aws", Role: c.Role})
	if err != nil {
		t.Fatal(err)
	}

	elsewhere := Source{URL: "s3://bucket/config", SHA256: fmt.Sprintf("%x", sha256.Sum256(machine))}
	data, err := UserData(machine, facts.Of(facts.AWS).UserData, elsewhere)
	if err != nil || data.Form != Pointer || data.Room < 0 {
		t.Errorf("the user data is %s with %d bytes of room: %v", data.Form, data.Room, err)
	}
}

func contentsSnippet(contents string) Snippet {
	return snippetOf(`"storage": {"files": [{"path": "/opt/agent", "contents": ` + contents + `}]}`)
}

func TestContentsOfSnippets(t *testing.T) {
	t.Parallel()
	hash := fmt.Sprintf("sha256-%x", sha256.Sum256([]byte("agent")))
	verification := `"verification":{"hash":"` + hash + `"}`
	download := contentsSnippet(`{"source": "http://example.com/agent.gz", "compression": "gzip", ` + verification + `}`)
	inline := contentsSnippet(`{"source": "data:,other"}`)

	for name, tc := range map[string]struct {
		snippets []Snippet
		remotes  int
		want     string // in the config, or in the error
	}{
		"a download comes from the bucket": {
			snippets: []Snippet{download}, remotes: 1, want: `"contents":{"source":"s3://bucket/copy",` + verification + `}`,
		},
		"later contents replace all of it": {snippets: []Snippet{download, inline}, want: `"contents":{"source":"data:,other"}`},
		"compression for plain text": {
			snippets: []Snippet{inline, contentsSnippet(`{"compression": "gzip"}`)}, want: "in /opt/agent: decode a data URL",
		},
		"a wrong hash": {
			snippets: []Snippet{contentsSnippet(`{"source": "data:,other", ` + verification + `}`)}, want: "but verification.hash is",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := cloudConfig(facts.AWS, api.RoleData)
			c.Snippets = tc.snippets
			c.Copies = map[string]string{hash: "s3://bucket/copy"}
			role, err := Role(c)
			if got := fmt.Sprint(string(role.Ignition), err); !strings.Contains(got, tc.want) {
				t.Errorf("want %s in %s", tc.want, got)
			}
			if remotes, _ := Remotes(tc.snippets); len(remotes) != tc.remotes {
				t.Errorf("the downloads are %v", remotes)
			}
		})
	}
}
