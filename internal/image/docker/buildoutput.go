package docker

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/excerpt"
	"devctl/internal/image/layers"
)

var (
	// BuildKit starts each line with the number of its step. The output of a program also has its seconds.
	stepError = regexp.MustCompile(`(?m)^(#\d+ )ERROR`)
	stepNoise = regexp.MustCompile(`^(\d+\.\d+( |$)|sha256:[0-9a-f]{64}$|\.\.\.$)`)
	numbered  = regexp.MustCompile(`^#\d+ `)
	runStep   = regexp.MustCompile(`(?m)^(#\d+| >) \[.*\] RUN .*$`)
	// The old builder runs one step at a time.
	oldStep  = regexp.MustCompile(`^Step \d+/\d+ : `)
	oldNoise = regexp.MustCompile(`^( ---> |Removing intermediate container |Sending build context )`)
)

// reportBuild describes a failed build: its step, the cause, and a file with the whole output.
func reportBuild(output string) string {
	output = excerpt.Plain(output)
	step, lines := failedStep(output)
	report := fmt.Sprintf("%s failed:\n  %s", step, strings.Join(excerpt.Cause(lines), "\n  "))
	file, err := saveOutput(output)
	if err != nil {
		return fmt.Sprintf("%s\nThe whole output was not saved: %s", report, err)
	}
	return report + "\nThe whole output is in " + file
}

func saveOutput(output string) (path string, _ error) {
	file, err := os.CreateTemp(layers.TempDir(), "devctl-build-*.log")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(output)
	return file.Name(), cmp.Or(err, file.Close())
}

// failedStep returns the name and the output of the step that has failed.
func failedStep(output string) (step string, lines []string) {
	all := strings.FieldsFunc(output, func(r rune) bool { return r == '\n' || r == '\r' })
	if found := stepError.FindStringSubmatch(output); found != nil {
		return numberedStep(all, found[1])
	}
	for at, line := range slices.Backward(all) {
		if oldStep.MatchString(line) {
			return oldStep.ReplaceAllString(line, ""), slices.DeleteFunc(all[at+1:], oldNoise.MatchString)
		}
	}
	return "docker build", slices.DeleteFunc(all, numbered.MatchString) // as for a mistake in the Dockerfile
}

// numberedStep collects one of BuildKit's steps, which run in parallel. It repeats a step's name when it returns to it.
func numberedStep(all []string, number string) (step string, lines []string) {
	for _, line := range all {
		text, found := strings.CutPrefix(line, number)
		if !found {
			continue
		}
		step = cmp.Or(step, text)
		if text != step {
			lines = append(lines, stepNoise.ReplaceAllString(text, ""))
		}
	}
	return step, lines
}

// shortestToken is the length from which on a part of a secret, or a build argument, may be a token.
const shortestToken = 8

// redact removes secrets from the output of a build. BuildKit shows the commands of RUN with the values of arguments,
// which get their names back.
func redact(output string, secrets []string, args map[string]string) string {
	everywhere, inCommands := map[string]string{}, map[string]string{}
	for name, value := range args {
		if len(value) >= shortestToken {
			inCommands[value] = "$" + name
		}
	}
	for _, secret := range secrets {
		for _, part := range secretParts(secret) {
			everywhere[part] = "[secret]"
		}
	}
	maps.Copy(inCommands, everywhere)
	output = runStep.ReplaceAllStringFunc(output, longestFirst(inCommands).Replace)
	return longestFirst(everywhere).Replace(output)
}

// longestFirst returns a replacer that leaves nothing of a text that contains another one.
func longestFirst(replacements map[string]string) *strings.Replacer {
	var pairs []string
	for _, text := range slices.SortedFunc(maps.Keys(replacements), func(a, b string) int { return len(b) - len(a) }) {
		pairs = append(pairs, text, replacements[text])
	}
	return strings.NewReplacer(pairs...)
}

// secretParts returns a secret, and its longer lines and words. A program may print only the token from an .npmrc.
func secretParts(secret string) []string {
	secret = strings.TrimSpace(secret)
	if secret == "" {
		return nil
	}
	var parts []string
	for _, separators := range []string{"\r\n", "\r\n\t =:@,<>\"'"} {
		parts = append(parts, strings.FieldsFunc(secret, func(r rune) bool { return strings.ContainsRune(separators, r) })...)
	}
	return append(slices.DeleteFunc(parts, func(part string) bool { return len(part) < shortestToken }), secret)
}
