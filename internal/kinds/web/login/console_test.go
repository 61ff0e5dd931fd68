package login

import (
	"encoding/json"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/signin"
)

func TestConsoleRoles(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Settings: map[string]json.RawMessage{
		membersKey(api.Viewer): []byte(`["@example.com"]`), membersKey(api.Operator): []byte(`["bob@example.com", "group:ops"]`),
	}}
	for _, c := range []struct {
		user signin.Person
		want api.AccessRole
	}{
		{signin.Person{Email: "alice@example.com"}, api.Viewer},
		{signin.Person{Email: "bob@example.com"}, api.Operator},
		{signin.Person{Groups: []string{"ops"}}, api.Operator},
		{signin.Person{Email: "bob@sub.example.com"}, ""},
		{signin.Person{Name: "bob@example.com", Groups: []string{"admin", "bob@example.com"}}, ""},
	} {
		if got := roleOf(d, signin.Session{Person: c.user}); got != c.want || consoleGuard(d).Admits(c.user) != (got != "") {
			t.Errorf("%+v has the role %q, want %q, also at the proxy", c.user, got, c.want)
		}
	}
}

func TestConsoleIsOnlyThereWithItsHost(t *testing.T) {
	t.Parallel()
	d := deployment("", "", api.Service{Sites: wiki, Auth: &api.Auth{}})
	check := func(open bool, home string) {
		t.Helper()
		got := slices.ContainsFunc(ports(d), func(p kind.Port) bool { return p.First == api.ConsolePort })
		if at := SiteOf(d).Home("wiki.test"); got != open || at != home {
			t.Errorf("its port is open: %v, and links lead to %s; want %v and %s", got, at, open, home)
		}
	}
	check(false, "wiki.test")
	d.Settings[api.SettingConsoleHost] = []byte(`"console.test"`)
	check(true, "console.test")
	d.Backups.Recovering = "a backup"
	check(false, "wiki.test")
}
