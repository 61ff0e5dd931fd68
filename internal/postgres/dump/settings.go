package dump

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// setting is a default that a dump gives its database. Both parts are SQL.
type setting struct{ name, value string }

// key returns the name without quotes, in lower case.
func (s setting) key() string { return strings.ToLower(strings.ReplaceAll(s.name, `"`, "")) }

func named(key string) func(setting) bool { return func(s setting) bool { return s.key() == key } }

// databaseSetting keeps a setting for the end, so that it cannot disturb the import.
func (f *filter) databaseSetting(_ string, found []string) string {
	s := setting{found[1], found[2]}
	f.settings = append(slices.DeleteFunc(f.settings, named(s.key())), s)
	return ""
}

func (f *filter) roleSetting(_ string, found []string) string {
	f.note("setting " + unquoted(found[2]) + " of role " + unquoted(found[1]))
	return ""
}

// oldServerSettings name things of the old server, or have frozen it for the move.
var oldServerSettings = []string{"role", "default_tablespace", "temp_tablespaces", "default_transaction_read_only"}

// refusedSetting matches the codes of errors about a name, a value or a permission.
var refusedSetting = regexp.MustCompile(`ERROR:  (22|42|55)\w{3}`)

// applySettings gives the new database those settings of the dump that the old one lacks, and that its owner may set.
func (l *load) applySettings(ctx context.Context) error {
	for _, s := range l.filter.settings {
		same := func(own string) bool { return strings.HasPrefix(strings.ToLower(own), s.key()+"=") }
		if slices.ContainsFunc(l.filter.Settings, same) {
			l.filter.note("setting " + s.key() + ": the database keeps its value")
			continue
		}
		if slices.Contains(oldServerSettings, s.key()) {
			l.filter.note("setting " + s.key())
			continue
		}
		err := l.feed(ctx, loadSQL+" --set=VERBOSITY=sqlstate", func(w io.Writer) error {
			_, err := fmt.Fprintf(w, `ALTER DATABASE "%s" SET %s TO %s;`, l.staging, s.name, s.value)
			return err
		})
		if err != nil && refusedSetting.MatchString(err.Error()) {
			l.filter.note("setting " + s.key() + ", which is invalid here or needs the superuser")
		} else if err != nil {
			return fmt.Errorf("set %s: %w", s.key(), err)
		}
	}
	return nil
}
