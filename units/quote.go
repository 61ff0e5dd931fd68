package units

import (
	"strings"
)

func quotedAll(words []string) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = quoted(word)
	}
	return out
}

// quoted returns a word as one argument of a command in a unit. systemd then finds no specifiers, variables or
// separators in it. No argument can contain a zero byte, at which systemd would end the line.
func quoted(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_=./:,@+", r)
	}
	if word != "" && strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return `"` + escape(literal(strings.ReplaceAll(word, "\x00", ""))) + `"`
}

// literal keeps systemd from replacing variables and specifiers in a script.
var literal = strings.NewReplacer("%", "%%", "$", "$$").Replace

// escape prepares a text for double quotes in a unit.
var escape = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`, "\r", `\r`).Replace

// shell returns the command of a unit that runs a script. The script must have no single quotes.
func shell(script string, args ...string) Command {
	return append(Command{"/bin/sh", "-c", "'" + script + "'"}, args...)
}
