package dump

import (
	"bytes"
	"regexp"
)

// lexer finds where statements end. Strings, the bodies of functions and comments may have lines that look like ones.
type lexer struct {
	closer      string // ends the open string or name
	escapes     bool   // that string starts with E
	comments    int    // how many are open
	ended       int    // how many statements have ended
	inStatement bool
	hasCode     bool
}

// between reports whether the next line starts a statement.
func (l *lexer) between() bool { return !l.inStatement && l.comments == 0 }

func (l *lexer) scan(line []byte) {
	for len(line) > 0 {
		line = line[min(l.step(line), len(line)):]
	}
}

var (
	opener = regexp.MustCompile(`^("|[eE]?'|\$([\pL_][\pL\d_]*)?\$)`)
	word   = regexp.MustCompile(`^[\pL\d_][\pL\d_$]*`)
)

// step reads the start of text, and returns its length.
func (l *lexer) step(text []byte) int {
	starts := func(prefix string) bool { return bytes.HasPrefix(text, []byte(prefix)) }
	switch {
	case l.closer != "" && l.escapes && (starts(`\`) || starts("''")):
		return 2
	case l.closer != "" && starts(l.closer):
		length := len(l.closer)
		l.closer = ""
		return length
	case l.closer != "":
	case starts("/*"):
		l.comments++
		return 2
	case l.comments > 0 && starts("*/"):
		l.comments--
		return 2
	case l.comments > 0, text[0] <= ' ':
	case starts("--"):
		return len(text)
	case starts(";"):
		l.inStatement = false
		l.ended++
	default:
		l.inStatement, l.hasCode = true, true
		quote := opener.Find(text)
		l.closer = string(bytes.TrimLeft(quote, "eE"))
		l.escapes = len(l.closer) < len(quote)
		return max(1, len(quote), len(word.Find(text)))
	}
	return 1
}
