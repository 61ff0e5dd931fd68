package shell

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/base/shellwords"
)

// Marker is the line between what a login prints, for example in .bashrc, and the output of the command.
const Marker = "devctl-starts-the-command"

// Scripts that run their arguments.
const (
	// unescaped undoes escape. The login shell reads it as it is, so it has none of the characters that need escaping.
	unescaped = `for word do shift; word=$(printf %b. "$word"); set -- "$@" "${word%.}"; done; exec "$@"`
	asRoot    = `[ "$(id -u)" = 0 ] || set -- sudo -n -- env "SSH_CONNECTION=$SSH_CONNECTION" "$@"; exec "$@"`

	markOutput = `echo ` + Marker + `; exec "$@"`
	markErrors = `echo ` + Marker + ` >&2; exec "$@"`
)

// through returns a command in which a script runs argv.
func through(script string, argv []string) []string {
	return append([]string{"/bin/sh", "-c", script, "devctl"}, argv...)
}

// loginCommand returns text that runs argv as root in any login shell. The shell replaces itself, so it prints nothing
// at the end.
func loginCommand(argv []string) string {
	return "exec " + shellwords.Join(through(unescaped, lists.Map(through(asRoot, argv), escape)))
}

// escape hides the characters that sh, fish and tcsh treat differently between single quotes.
func escape(word string) string {
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || strings.IndexByte(`'\!`, c) >= 0 {
			fmt.Fprintf(&b, `\0%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// login is what a stream has before the Marker.
type login struct {
	printed string // its end
	passed  bool   // the command has started
}

// keptOfLogin is how many bytes of a login's output an error can show.
const keptOfLogin = 1000

// skipLogin reads a stream up to the Marker, or to its end.
func skipLogin(stream *bufio.Reader) (l login) {
	for {
		line, err := stream.ReadString('\n')
		line, l.passed = strings.CutSuffix(line, Marker+"\n")
		l.printed += line
		l.printed = l.printed[max(0, len(l.printed)-keptOfLogin):]
		if l.passed || err != nil {
			return l
		}
	}
}

// copyAfterLogin copies the output of the command.
func copyAfterLogin(to io.Writer, from io.Reader) (login, error) {
	if to == nil {
		to = io.Discard
	}
	stream := bufio.NewReader(from)
	l := skipLogin(stream)
	_, err := io.Copy(to, stream)
	return l, err
}
