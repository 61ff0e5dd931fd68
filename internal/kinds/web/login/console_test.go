package login

import (
	"encoding/json"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/sso"
)

func TestConsoleRoles(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Settings: map[string]json.RawMessage{
		membersKey(api.Viewer): []byte(`["@example.com"]`), membersKey(api.Operator): []byte(`["bob@example.com", "group:ops"]`),
	}}
	for _, c := range []struct {
		user sso.Person
		want api.AccessRole
	}{
		{sso.Person{Email: "alice@example.com"}, api.Viewer},
		{sso.Person{Email: "bob@example.com"}, api.Operator},
		{sso.Person{Groups: []string{"ops"}}, api.Operator},
		{sso.Person{Email: "bob@sub.example.com"}, ""},
		{sso.Person{Name: "bob@example.com", Groups: []string{"admin", "bob@example.com"}}, ""},
	} {
		if got := roleOf(d, sso.Session{Person: c.user}); got != c.want || consoleGuard(d).Admits(c.user) != (got != "") {
			t.Errorf("%+v has the role %q, want %q, also at the proxy", c.user, got, c.want)
		}
	}
}

func TestConsoleIsOnlyThereWithItsHost(t *testing.T) {
	t.Parallel()
	d := deployment("", "", api.Service{Sites: wiki, Auth: &api.Auth{}})
	check := func(open bool, home string) {
		t.Helper()
		got := slices.ContainsFunc(ports(d.Deployment), func(p kind.Port) bool { return p.First == api.ConsolePort })
		if at := SiteOf(d.Deployment).Home("wiki.test"); got != open || at != home {
			t.Errorf("its port is open: %v, and links lead to %s; want %v and %s", got, at, open, home)
		}
	}
	check(false, "wiki.test")
	d.Settings[api.SettingConsoleHost] = []byte(`"console.test"`)
	check(true, "console.test")
	d.Backups.Recovering = "a backup"
	check(false, "wiki.test")
}
