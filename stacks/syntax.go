package stacks

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"devctl/internal/base/textfile"
)

// yamlError matches the start of the parser's error. Only its text has the line, and not always.
var yamlError = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?`)

// remedies say what to do about errors of the YAML parser. For a wrong indentation, it names the start of the block.
var remedies = map[string]string{
	"did not find expected key":                      "check the indentation from this line on",
	"did not find expected '-' indicator":            "check the indentation from this line on",
	"mapping values are not allowed in this context": "check the indentation, and that each colon has a normal space after it",
	"could not find expected ':'":                    "write key: value, with a normal space after the colon",
	"found character that cannot start any token":    "indent with spaces and not with tabs, put a value that starts with @ or % in quotes, and remove lines with ```",
	"control characters are not allowed":             "check that it is the right file, and save it as UTF-8",
}

// SyntaxProblem describes why the YAML parser has refused a file, or which limit the file exceeds.
func SyntaxProblem(file string, err error) Problem {
	if limit, ok := errors.AsType[*textfile.LimitError](err); ok {
		return Problem{File: file, Line: limit.Line, Column: limit.Column, Message: limit.Err.Error()}
	}

	match := yamlError.FindStringSubmatch(err.Error())
	line, _ := strconv.Atoi(match[1]) // 0 if there is none

	reason := strings.TrimPrefix(err.Error(), match[0])
	if remedy := remedies[reason]; remedy != "" {
		reason += ": " + remedy
	}
	return Problem{File: file, Line: line, Message: "is not valid YAML: " + reason}
}
