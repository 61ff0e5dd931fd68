// Package dump moves one database into and out of a server. PostgreSQL's own tools do that, on the primary's node.
package dump

import (
	"context"
	"fmt"
	"io"
	"strings"
	"unicode"

	"devctl/internal/postgres"
)

// Database is a database on a primary.
type Database struct {
	Name string // also of its owner; api.CheckPostgres accepts it
	Exec Exec
	// Progress gets the number of bytes so far.
	Progress func(bytes int64)
	// Step gets what an import waits for after the transfer.
	Step func(what string)
	// BeforeSwap runs when the new data of an import is complete, and not yet in use. It may be nil.
	BeforeSwap func(context.Context) error
}

// Exec runs a program where PostgreSQL's clients reach the primary, and returns its exit code. in may be nil.
type Exec func(ctx context.Context, p Program, in io.Reader, out, errs io.Writer) (int, error)

// Program is a part of a dump or an import. It only needs the rights of the database's owner, unless it is a Step.
type Program struct {
	Argv []string
	// Staging is the name of an import's new database, or "". The program needs the folder with this name in the
	// primary's volume.
	Staging string
	Step    Step
}

// pgDump leaves out owners and rights, so that any user can load the dump.
const pgDump = `exec pg_dump --no-owner --no-privileges "$@"`

// Dump writes the database. The end of file's name chooses the format.
func (db Database) Dump(ctx context.Context, file string, to io.Writer) error {
	format := "--format=plain"
	switch {
	case strings.HasSuffix(file, ".dump"):
		format = "--format=custom"
	case strings.HasSuffix(file, ".gz"):
		format = "--compress=gzip"
	}
	return db.dump(ctx, to, format)
}

func (db Database) dump(ctx context.Context, to io.Writer, options ...string) error {
	counted := io.MultiWriter(to, &counter{report: db.Progress})
	return db.run(ctx, Program{Argv: shell(pgDump, append(options, db.Name)...)}, nil, counted)
}

// prelude starts each script. The server's settings are for apps, and must not end a long statement.
const prelude = `set -euo pipefail
work=` + postgres.Mount + `
export PGOPTIONS='-c statement_timeout=0 -c transaction_timeout=0 -c idle_session_timeout=0
  -c idle_in_transaction_session_timeout=0 -c client_min_messages=error'
sql() { psql --no-psqlrc --quiet --no-align --tuples-only --set=ON_ERROR_STOP=1 "$@"; }
`

// shell returns the command for a script.
func shell(script string, args ...string) []string {
	return append([]string{"bash", "-c", prelude + script, "bash"}, args...)
}

// run runs a program, and fails with its messages.
func (db Database) run(ctx context.Context, p Program, in io.Reader, out io.Writer) error {
	var said tail
	code, err := db.Exec(ctx, p, in, out, &said)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && code != 0:
		return fmt.Errorf("%s (exit code %d)", said.String(), code)
	}
	return err
}

// tail keeps the end of a program's messages.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 4000
	all := append(*t, p...)
	*t = all[max(0, len(all)-size):]
	return len(p), nil
}

func (t tail) String() string {
	return printable(strings.TrimSpace(strings.ReplaceAll(string(t), "psql:<stdin>:", "line ")))
}

// printable keeps texts from a dump from controlling a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// counter reports how many bytes it has got.
type counter struct {
	report func(int64)
	total  int64
}

func (c *counter) Write(p []byte) (int, error) {
	c.total += int64(len(p))
	c.report(c.total)
	return len(p), nil
}
