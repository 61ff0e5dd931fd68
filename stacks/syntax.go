package stacks

import (
	"bytes"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

var yamlError = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?`)

// remedies say what to do about errors of the YAML parser.
var remedies = map[string]string{
	"did not find expected key":                   "check the indentation",
	"did not find expected '-' indicator":         "check the indentation",
	"found character that cannot start any token": "indent with spaces and not with tabs, and put a value that starts with @ or % in quotes",
}

// SyntaxProblem describes why the YAML parser has refused the text of a file.
func SyntaxProblem(file string, text []byte, err error) Problem {
	named, reason := splitSyntaxError(err)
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
