package stacks

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

var yamlError = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?`)

// remedies say what to do about errors of the YAML parser.
var remedies = map[string]string{
	"did not find expected key":                   "check the indentation",
	"did not find expected '-' indicator":         "check the indentation",
	"found character that cannot start any token": "indent with spaces and not with tabs, and put a value that starts with @ or % in quotes",
}

// oddSpace matches a line up to a no-break space where YAML expects a normal one. Text that is copied from a web page often has them.
var oddSpace = regexp.MustCompile(`^([ \t-]*|[^#"']*?[:,] *)([\x{A0}\x{202F}])|^([^#]*?)([\x{A0}\x{202F}])\s*(?:#|$)`)

// OddSpaces finds the no-break spaces that may have caused the problems of a YAML file. Most editors do not show them.
func OddSpaces(file string, text []byte) (problems []Problem) {
	for i, line := range strings.Split(string(text), "\n") {
		if m := oddSpace.FindStringSubmatch(line); m != nil {
			problems = append(problems, Problem{File: file, Line: i + 1, Column: utf8.RuneCountInString(m[1]+m[3]) + 1,
				Message: fmt.Sprintf("has a no-break space (%U): replace it with a normal space", []rune(m[2] + m[4])[0])})
		}
	}
	return problems
}

// SyntaxProblem describes why the YAML parser has refused the text of a file.
func SyntaxProblem(file string, text []byte, err error) Problem {
	named, reason := splitSyntaxError(err)
	if strings.Contains(reason, "UTF-8") {
		before := slices.IndexFunc(bytes.Split(text, []byte("\n")), func(line []byte) bool { return !utf8.Valid(line) })
		return Problem{File: file, Line: before + 1, Message: "is not UTF-8: save the file as UTF-8"}
	}
	// The parser often names the start of the surrounding block, or no line. So find the first line up to which the text fails alike.
	lines := slices.Collect(bytes.Lines(text))
	fails := func(i int) bool {
		decoder := yaml.NewDecoder(bytes.NewReader(bytes.Join(lines[:named+i], nil)))
		for {
			if err := decoder.Decode(new(yaml.Node)); err != nil {
				_, other := splitSyntaxError(err)
				return other == reason
			}
		}
	}
	line := named + sort.Search(len(lines)-named, fails)
	if line <= len(lines) && bytes.HasPrefix(lines[line-1], []byte("```")) {
		reason = "it has the fence of a code block in Markdown: remove the lines with ```"
	}
	if remedy := remedies[reason]; remedy != "" {
		reason += ": " + remedy
	}
	return Problem{File: file, Line: line, Message: "is not valid YAML: " + reason}
}

// splitSyntaxError splits the text of the parser's error. The line number is only in the text, and it is missing for line 1.
func splitSyntaxError(err error) (line int, reason string) {
	match := yamlError.FindStringSubmatch(err.Error())
	line, _ = strconv.Atoi(match[1]) // the pattern only matches digits
	return max(line, 1), strings.TrimPrefix(err.Error(), match[0])
}
