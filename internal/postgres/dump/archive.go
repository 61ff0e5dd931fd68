package dump

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// These scripts keep an archive in the primary's volume, because pg_restore reads it once for each section.
const (
	enterWork   = `cd "$work/$2"` + "\n"
	storeFile   = enterWork + `cat >archive`
	storeFolder = enterWork + `mkdir files; tar --extract --directory=files; cat >/dev/null
[ -z "$(find files ! -type f ! -type d)" ] || { echo "a dump must not contain links" >&2; exit 1; }
mapfile -t found < <(find files -name toc.dat -printf '%h\n')
[ ${#found[@]} = 1 ] || { echo "the tar file must have one dump, with its toc.dat" >&2; exit 1; }
mv "${found[0]}" archive`
	// storeServer reads a password, and dumps the URL $3. The output has the counts of dd. Heroku's customers may not
	// read its schema.
	storeServer = enterWork + `IFS= read -r password
exec 3>&1
PGPASSWORD=$password PGCONNECT_TIMEOUT=20 env -u PGHOST -u PGPORT -u PGOPTIONS -u PGUSER -u PGDATABASE \
  pg_dump --no-password --format=custom --compress=zstd:1 --exclude-schema=_heroku --dbname="$3" |
  dd bs=64K status=progress 2>&3 | cat >archive`
	restore = enterWork + `pg_restore --exit-on-error --no-owner --no-privileges --no-tablespaces "${@:3}" archive`
)

// restoreArchive loads the stored archive. Its definitions pass the filter, and its rows stay on the node.
func (l *load) restoreArchive(ctx context.Context) error {
	l.Step("tables and rows")
	if err := l.restoreDefinitions(ctx, "--section=pre-data", "--create"); err != nil { // with the settings
		return err
	}
	options := []string{"--section=data", "--username=" + l.Name, "--dbname=" + l.staging}
	for _, schema := range l.filter.skippedSchemas {
		options = append(options, "--exclude-schema="+schema)
	}
	if err := l.script(ctx, nil, io.Discard, restore, options...); err != nil {
		return err
	}
	l.Step("indexes and constraints")
	return l.restoreDefinitions(ctx, "--section=post-data")
}

func (l *load) restoreDefinitions(ctx context.Context, options ...string) error {
	var sql strings.Builder
	if err := l.script(ctx, nil, &sql, restore+" --file=-", options...); err != nil {
		return err
	}
	if err := l.loadSQL(ctx, bufio.NewReader(strings.NewReader(sql.String()))); err != nil {
		return withObject(err, sql.String())
	}
	return nil
}

var (
	failedLine = regexp.MustCompile(`(?s)^line (\d+): (.*)`)
	heading    = regexp.MustCompile(`^-- Name: (.*); Type: ([A-Z ]+);`)
)

// withObject names the object of an error in place of its line, because users never see this SQL.
func withObject(err error, sql string) error {
	failed := failedLine.FindStringSubmatch(err.Error())
	if failed == nil {
		return err
	}
	number, _ := strconv.Atoi(failed[1]) // it has matched
	lines := strings.Split(sql, "\n")
	for at := min(number, len(lines)) - 1; at >= 0; at-- {
		if found := heading.FindStringSubmatch(lines[at]); found != nil {
			return fmt.Errorf("%s %s: %s", strings.ToLower(found[2]), printable(found[1]), failed[2])
		}
	}
	return err
}
