package variables

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"devctl/internal/base/secretfile"
	"devctl/stacks"
)

// maxValue stays below the 128 KiB that Linux allows for one variable.
const maxValue = 64 << 10

// CheckValue says what is wrong with the value of a variable, or returns "".
func CheckValue(value string) string {
	switch {
	case len(value) > maxValue:
		return fmt.Sprintf("must be at most %d KiB", maxValue>>10)
	case !utf8.ValidString(value) || strings.ContainsRune(value, 0):
		return "must be text: encode it as base64"
	case strings.HasPrefix(value, stacks.Placeholder):
		return "is still a placeholder"
	}
	return ""
}

// CheckName refuses a name that no variable can have. Its error does not repeat a text that may be a value.
func CheckName(name string) error {
	switch {
	case stacks.IsOwnSecret(name):
		return fmt.Errorf("%s is a secret of devctl itself: use `devctl secrets`, or give your variable another name", name)
	case !secretfile.Name.MatchString(name):
		return errors.New("a name must be letters, digits and underscores, and must not start with a digit")
	}
	return nil
}

// Check is CheckName and CheckValue for NAME=VALUE.
func Check(name, value string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	// Names are stored in plain text, and this one may be a value in base64.
	if strings.Trim(value, "=") == "" && name != strings.ToUpper(name) {
		return errors.New("a line ends with =, and its key is not in capitals: give it a value, or remove it")
	}
	if message := CheckValue(value); message != "" {
		return errors.New(name + " " + message)
	}
	return nil
}

// shellEscape matches what is left in a value of the escapes that `heroku config -s` writes, and Compose does not know.
var shellEscape = regexp.MustCompile("\\\\[\\\\!`]")

// ParseForeign is Parse with Check, for a text that another tool may have written for a shell.
func ParseForeign(text string) (map[string]string, error) {
	values, err := Parse(text)
	if err != nil {
		return nil, err
	}
	if len(values) == 0 {
		return nil, errors.New("it has no line NAME=VALUE")
	}

	var all []error
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := Check(name, values[name]); err != nil {
			all = append(all, err)
		} else if shellEscape.MatchString(values[name]) {
			all = append(all, fmt.Errorf("%s has a backslash that may be an escape or a part of its value: "+
				"remove its line, and give the value to `devctl secrets set %[1]s`", name))
		}
	}
	return values, errors.Join(all...)
}
