package stacks

import (
	"fmt"
	"regexp"

	"devctl/internal/base/atomicfile"
)

// firstKey matches from config up to the first key below it. Its groups are the line of config, and that key's indentation.
var firstKey = regexp.MustCompile(`(?m)^(config:[ \t]*(?:#.*)?\r?\n)(?:[ \t]*(?:#.*)?\r?\n)*([ \t]+)`)

// TurnOn adds a key with an empty mapping to the file of a stack, unless it has the key. It returns the file.
func (p *Project) TurnOn(stack, key string) (file string, err error) {
	file = p.file(stack)
	spec, data, err := parseFile(file, stack)
	if err != nil || spec.source.has(key) {
		return file, err
	}
	if at := firstKey.FindSubmatchIndex(data); at != nil {
		data = fmt.Appendf(nil, "%s%s%s: {}\n%s", data[:at[3]], data[at[4]:at[5]], key, data[at[3]:])
	}
	if spec, err = Parse(file, data, stack); err != nil || !spec.source.has(key) {
		return "", fmt.Errorf("cannot add `%s: {}` to %s; add it yourself, and run `devctl up`", key, file)
	}
	return file, atomicfile.Write(file, data, 0o644)
}
