package scan

import (
	"fmt"
	"strconv"
	"strings"

	"devctl/internal/backup/rdb"
)

// parser reads the parts of replies. It keeps its first error, and returns zero values for what it cannot read.
type parser struct{ err error }

func (p *parser) fail(want string, got any) {
	if p.err == nil {
		p.err = fmt.Errorf("the reply has an unexpected %T in place of %s", got, want)
	}
}

func (p *parser) text(v any) string {
	text, ok := v.(string)
	if !ok {
		p.fail("a string", v)
	}
	return text
}

func (p *parser) number(v any) int64 {
	n, ok := v.(int64)
	if !ok {
		p.fail("a number", v)
	}
	return n
}

func (p *parser) list(v any) []any {
	list, ok := v.([]any)
	if !ok {
		p.fail("an array", v)
	}
	return list
}

// tuple returns an array with at least size elements.
func (p *parser) tuple(v any, size int) []any {
	list := p.list(v)
	if len(list) < size {
		p.fail(fmt.Sprintf("an array of %d", size), v)
		return make([]any, size)
	}
	return list
}

func (p *parser) texts(v any) []string {
	list := p.list(v)
	texts := make([]string, len(list))
	for i, element := range list {
		texts[i] = p.text(element)
	}
	return texts
}

// pairs returns an array in which each name is followed by its value.
func (p *parser) pairs(v any) []string {
	texts := p.texts(v)
	if len(texts)%2 != 0 {
		p.fail("pairs", v)
		return nil
	}
	return texts
}

func (p *parser) fields(v any) map[string]any {
	list := p.list(v)
	fields := map[string]any{}
	for i := 0; i+1 < len(list); i += 2 {
		fields[p.text(list[i])] = list[i+1]
	}
	return fields
}

func (p *parser) score(text string) float64 {
	score, err := strconv.ParseFloat(text, 64)
	if err != nil {
		p.fail("a score", text)
	}
	return score
}

func (p *parser) id(v any) rdb.StreamID {
	before, after, _ := strings.Cut(p.text(v), "-")
	time, errTime := strconv.ParseUint(before, 10, 64)
	sequence, errSequence := strconv.ParseUint(after, 10, 64)
	if errTime != nil || errSequence != nil {
		p.fail("the ID of an entry", v)
	}
	return rdb.StreamID{Time: time, Sequence: sequence}
}
