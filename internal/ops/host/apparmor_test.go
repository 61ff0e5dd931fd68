package host

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestAppArmorProfiles(t *testing.T) {
	t.Parallel()
	const enabled, mysql = "sys/module/apparmor/parameters/enabled", "etc/apparmor.d/usr.sbin.mysqld"
	const profile = "#include <tunables/global>\n/usr/sbin/mysqld {\n  /etc/mysql/** r,\n}\n"
	for name, c := range map[string]struct {
		files map[string]string
		fix   string
	}{
		"MySQL":            {map[string]string{enabled: "Y\n", mysql: profile}, "apparmor_parser -R /" + mysql},
		"no AppArmor":      {map[string]string{mysql: profile}, ""},
		"AppArmor is off":  {map[string]string{enabled: "N\n", mysql: profile}, ""},
		"no profile":       {map[string]string{enabled: "Y\n"}, ""},
		"only comments":    {map[string]string{enabled: "Y\n", mysql: "# /usr/sbin/mysqld {\n"}, ""},
		"it only logs":     {map[string]string{enabled: "Y\n", mysql: "/usr/sbin/mysqld flags=(complain) {\n}\n"}, ""},
		"after the advice": {map[string]string{enabled: "Y\n", mysql: profile, "etc/apparmor.d/disable/usr.sbin.mysqld": profile}, ""},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := judgeProfiles(root); (got.Verdict == VerdictWarn) != (c.fix != "") || !strings.HasSuffix(got.Fix, c.fix) {
			t.Errorf("%s: got %+v, want the fix %q", name, got, c.fix)
		}
	}
}
