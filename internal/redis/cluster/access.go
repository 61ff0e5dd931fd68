package cluster

import (
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/redis"
)

// Access is what clients may do with keys, as rules that take rights away.
type Access string

// The levels of access.
const (
	FullAccess Access = ""
	ReadOnly   Access = " -@write"
	NoAccess   Access = " -@write -@read"
)

var (
	appRules    = regexp.MustCompile(regexp.QuoteMeta(clientRules) + `( -@write| -@read)*\n`)
	defaultLine = regexp.MustCompile(`(?m)^user default .*\n`)
)

// waitingUser is the line for clients without a login while they must wait.
const waitingUser = "user default reset off nopass sanitize-payload ~* &* +@all\n"

// Gate returns the result of Files with this access. A member that starts with less than full access takes no clients without a
// login, because their user needs its rights to read the log.
func (access Access) Gate(files []api.File) []api.File {
	anonymous := defaultUser(isOpen(files))
	if isOpen(files) && access != FullAccess {
		anonymous = waitingUser
	}

	files = slices.Clone(files)
	for i := range files {
		content := appRules.ReplaceAllLiteralString(files[i].Content, clientRules+string(access)+"\n")
		files[i].Content = defaultLine.ReplaceAllLiteralString(content, anonymous)
	}
	return files
}

func isOpen(files []api.File) bool { return contain(files, openSetting) }

func contain(files []api.File, text string) bool {
	return slices.ContainsFunc(files, func(f api.File) bool { return strings.Contains(f.Content, text) })
}

// accessIn returns the access that a member's files give.
func accessIn(files []api.File) Access {
	for _, access := range []Access{NoAccess, ReadOnly} {
		if contain(files, clientRules+string(access)) {
			return access
		}
	}
	return FullAccess
}

// accessCommands give a running member the access in its files.
func accessCommands(files []api.File) []redis.Command {
	set := func(user, rules string) redis.Command {
		rules = strings.TrimPrefix(rules, everyKey) + string(accessIn(files))
		return append(redis.Command{"ACL", "SETUSER", user}, strings.Fields(rules)...)
	}

	commands := []redis.Command{set(api.RedisUserApp, clientRules)}
	if isOpen(files) {
		commands = append(commands, append(set("default", openRules), "on", "nopass"))
	}
	return commands
}
