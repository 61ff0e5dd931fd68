package fakeprovider

import (
	"regexp"
	"strconv"
	"strings"
)

var plainName = regexp.MustCompile(`^[a-zA-Z_$][a-zA-Z0-9_$]*$`)

// key returns the property path of a field. path is the path of its parent, which is empty for a resource.
func key(path, name string) string {
	switch {
	case !plainName.MatchString(name):
		return path + `["` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"]`
	case path == "":
		return name
	}
	return path + "." + name
}

// index returns the property path of the i-th element of a list.
func index(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }
