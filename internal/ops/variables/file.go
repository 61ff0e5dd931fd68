package variables

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/base/lists"
	"devctl/internal/base/textfile"
)

// File is a file in the format of .env. It has no variables if it is missing or has a mistake.
type File struct {
	Path    string
	Text    string
	Values  types.Mapping
	Entries map[string]Entry // the last one of each name
	Mistake error            // it contains no values
}

// Entry is a variable as its file writes it.
type Entry struct {
	Name       string
	Line, Last int      // the numbers of its lines
	Text       string   // these lines, or "" if they have another variable too
	Value      string   // with ${NAME} for each variable that it uses
	Uses       []string // these variables
	Bare       bool     // the line only has the name, so the variable is not set
	Plain      bool     // the line has the mark that overrules LooksSecret
}

// plainMark is the comment after a value that is not a secret.
const plainMark = " # plain"

var endsInMark = regexp.MustCompile(` #\s*plain\b[^"'\n]*$`)

// ReadFile reads a file that can use the variables of lookup. A folder named .env often belongs to Python.
func ReadFile(path string, lookup Lookup) File {
	file := File{Path: path, Values: types.Mapping{}, Entries: map[string]Entry{}}
	if info, err := os.Stat(path); os.IsNotExist(err) || err == nil && info.IsDir() {
		return file
	}

	var values map[string]string
	text, err := textfile.HeadOf(path)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err == nil {
		values, err = Evaluate(string(text), nil, lookup)
	}
	if err != nil {
		file.Mistake = errors.New(WithoutValues(err))
		return file
	}

	file.Text = string(text)
	maps.Copy(file.Values, values)
	for _, e := range entriesIn(file.Text) {
		file.Entries[e.Name] = e
	}
	return file
}

// ReadLines is ReadFile for callers that need no Values.
func ReadLines(path string) File {
	return ReadFile(path, func(string) (string, bool) { return "unknown", true })
}

// Evaluate parses a file that can use and change the variables of earlier ones. The library only takes those as text.
func Evaluate(text string, earlier map[string]string, lookup Lookup) (map[string]string, error) {
	known := func(name string) (string, bool) {
		if value, set := lookup(name); set {
			return value, true
		}
		return types.Mapping(earlier).Resolve(name)
	}
	if _, err := Measure(text, known); err != nil {
		return nil, err
	}

	var b strings.Builder
	for name, value := range earlier {
		if strings.Contains(text, "$"+name) || strings.Contains(text, "${"+name) {
			fmt.Fprintf(&b, "%s=%s ", name, Quote(value)) // in the first line, so that errors name the right one
		}
	}
	return dotenv.UnmarshalWithLookup(b.String()+text, lookup)
}

// Parse reads the values in a text in the format of .env. It refuses references to variables that the text does not set,
// because a password with a dollar sign would lose a part. Its errors contain no values.
func Parse(text string) (map[string]string, error) {
	decoded, err := textfile.Decode([]byte(text))
	if err != nil {
		return nil, err
	}

	var used []string
	if _, err := Measure(string(decoded), types.Mapping{}.Resolve); err != nil {
		return nil, err
	}
	values, err := dotenv.UnmarshalWithLookup(string(decoded)+"\n", func(name string) (string, bool) {
		used = append(used, name)
		return "", false
	})
	if err != nil {
		return nil, errors.New(WithoutValues(err))
	}

	for _, name := range used {
		if _, set := values[name]; !set {
			first, _ := lists.Find(entriesIn(string(decoded)), func(e Entry) bool { return slices.Contains(e.Uses, name) })
			return nil, fmt.Errorf("line %d must be KEY=VALUE, with single quotes around a value that has a dollar sign", first.Line)
		}
	}
	return values, nil
}

// quoting matches the part of a syntax error that repeats a line of a file with variables.
var quoting = regexp.MustCompile(`(?s)(unterminated quoted value|in variable name|(?:^|failed to read .*)Invalid template).*`)

// WithoutValues returns the text of an error of Compose's own library. It leaves out what may be a secret.
func WithoutValues(err error) string { return quoting.ReplaceAllString(err.Error(), "$1") }

// Sets reports whether the file gives a variable a value that is not empty.
func (f File) Sets(name string) bool { return f.Entries[name].Value != "" }

// InOrder returns the entries in the order of their lines.
func (f File) InOrder() []Entry {
	return slices.SortedFunc(maps.Values(f.Entries), func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Name, b.Name))
	})
}

// isHomeOf reports whether the file decides a variable. The line NAME=${NAME} only passes on a value from elsewhere.
func (f File) isHomeOf(name string) bool {
	e, found := f.Entries[name]
	return found && (e.Bare || !slices.Contains(e.Uses, name))
}

// literal returns the part of the value that the entry itself has.
func (e Entry) literal() string {
	value := e.Value
	for _, name := range e.Uses {
		value = strings.ReplaceAll(value, "${"+name+"}", "")
	}
	return value
}

// entriesIn splits a valid text into its entries. It asks the parser, because a quoted value can have several lines, and
// a dollar sign in single quotes or in a comment refers to nothing.
func entriesIn(text string) (all []Entry) {
	var start, end, number, first int
	for line := range strings.Lines(text) {
		number++
		if start == end {
			first = number
		}
		isContinued := start < end
		end += len(line)
		if isContinued && !strings.ContainsAny(line, `"'`) {
			continue
		}

		if found, whole := parseEntry(strings.TrimSpace(text[start:end]), first, number); whole {
			all = append(all, found...)
			start = end
		}
	}
	return all
}

// parseEntry returns the variables of some lines, and reports whether the lines are complete.
func parseEntry(text string, first, last int) (found []Entry, whole bool) {
	var uses []string
	values, err := dotenv.UnmarshalWithLookup(text+"\n", func(name string) (string, bool) {
		uses = append(uses, name)
		return "${" + name + "}", true
	})

	for name, value := range values {
		e := Entry{Name: name, Line: first, Last: last, Text: strings.ReplaceAll(text, "\r\n", "\n"), Value: value, Uses: uses}
		e.Plain = endsInMark.MatchString(text)
		switch {
		case !strings.ContainsAny(text, "=:"):
			e.Bare = true
			e.Value = ""
		case len(values) > 1: // a quoted value can have another variable after it
			e.Text = ""
		}
		found = append(found, e)
	}
	return found, err == nil
}
