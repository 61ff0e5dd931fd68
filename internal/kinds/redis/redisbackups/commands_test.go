package redisbackups_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/redis/cluster"
	"devctl/internal/redis/sentinel"
	"devctl/test/program"
	"devctl/test/redisdata"
)

// listedCommands returns the commands in a section of the manual, as Redis names them: "config|set".
func listedCommands(t *testing.T, title string) (names []string) {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/reference/redis-commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")

	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(section, -1) {
		for _, name := range regexp.MustCompile("`([A-Z -]+)`").FindAllStringSubmatch(cell, -1) {
			names = append(names, strings.ToLower(strings.ReplaceAll(name[1], " ", "|")))
		}
	}
	return names
}

// TestManualListsForbiddenCommands asks each engine about each of its commands, with the rules of real clients.
func TestManualListsForbiddenCommands(t *testing.T) {
	t.Parallel()
	files, _ := cluster.Files(api.RedisSpec{}, 1, api.Identity{}, nil)
	server := sentinel.Server(api.RedisServer{Open: true, Replicas: 1}, "")
	rulesIn := map[string][]string{
		"In the Redis Cluster": regexp.MustCompile(`user app reset on \S+ (.*)`).FindStringSubmatch(files[1].Content),
		"On a Redis server":    regexp.MustCompile(`user default reset on nopass (.*)`).FindStringSubmatch(server.Files[0].Content),
	}

	eachEngine(t, func(t *testing.T, engine api.Engine) {
		for title, rules := range rulesIn {
			users := writeFile(t, "users.conf", "user client on nopass "+rules[1]+"\n")
			s := redisdata.Start(t, program.Of(t, engine), "--include", users)
			listed := slices.Concat(listedCommands(t, "Everywhere"), listedCommands(t, title))

			for name, forbidden := range forbiddenCommands(t, s) {
				parent, _, _ := strings.Cut(name, "|")
				inManual := slices.Contains(listed, name) || slices.Contains(listed, parent)
				if forbidden != inManual && name != "publish" { // only some channels are forbidden
					t.Errorf("%s: %s is forbidden: %t, but in the manual: %t", title, name, forbidden, inManual)
				}
			}
		}
	})
}

// forbiddenCommands reports for each command whether the user "client" may not send it.
func forbiddenCommands(t *testing.T, s redisdata.Server) map[string]bool {
	t.Helper()
	ctx := t.Context()
	names, err := s.Do(ctx, "COMMAND", "LIST").StringSlice()
	if err != nil {
		t.Fatal(err)
	}

	forbidden := map[string]bool{}
	for _, name := range names {
		hasSubcommands := slices.ContainsFunc(names, func(other string) bool { return strings.HasPrefix(other, name+"|") })
		if hasSubcommands || strings.HasSuffix(name, "|help") {
			continue
		}

		args := []any{"ACL", "DRYRUN", "client"}
		for word := range strings.SplitSeq(name, "|") {
			args = append(args, word)
		}
		answer, err := s.Do(ctx, args...).Text()
		for ; err != nil && len(args) < 15; answer, err = s.Do(ctx, args...).Text() { // until it has enough arguments
			args = append(args, "1")
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		forbidden[name] = answer != "OK"
	}
	return forbidden
}
