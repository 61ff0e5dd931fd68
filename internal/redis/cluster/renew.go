package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/redis"
)

// renewable matches comments and what Renew can change: passwords, the access of clients, and the address for them.
// The rights of a default user that stays disabled only matter at a start.
var renewable = regexp.MustCompile(`(?m)( #[0-9a-f]{64})+| -@write| -@read| (on|off) nopass .*$|^user default reset off sanitize.*$|` +
	`^masterauth .*$|^#.*\n|^` + announceHost + ` .*\n|^` + endpointType + ` .*\n`)

// Renews reports whether a running member can get the new version of its file without a restart.
func Renews(before, after string) bool {
	return renewable.ReplaceAllString(before, "") == renewable.ReplaceAllString(after, "")
}

// Renew gives the member at address (host:port) the passwords, the access and the address for clients in its files, while it runs.
// Its connections stay open. A ReplyError means that it has to restart.
func Renew(ctx context.Context, address string, creds redis.Credentials, files []api.File) error {
	if isOpen(files) && accessIn(files) != FullAccess { // see Gate: it must not lose these rights while it reads its log
		if _, err := redis.Once(ctx, address, creds, redis.Command{"PING"}); err != nil {
			return fmt.Errorf("ask whether Redis at %s has read its data: %w", address, err)
		}
	}

	host := ""
	commands := accessCommands(files)
	for _, file := range files {
		for line := range strings.Lines(file.Content) {
			words := strings.Fields(line)
			if len(words) < 2 {
				continue
			}
			hashes := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word[0] != '#' })
			switch {
			case words[0] == "user" && len(hashes) > 0:
				commands = append(commands, append(redis.Command{"ACL", "SETUSER", words[1], "resetpass"}, hashes...))
			case words[0] == "masterauth":
				commands = append(commands, redis.Command{"CONFIG", "SET", words[0], words[1]})
			case words[0] == announceHost:
				host = words[1]
			}
		}
	}
	commands = append(commands, redis.Command{"CONFIG", "SET", announceHost, host}) // Check decides when clients learn it
	if _, err := redis.Once(ctx, address, creds, commands...); err != nil {
		return fmt.Errorf("change the settings of Redis at %s: %w", address, err)
	}
	return nil
}
