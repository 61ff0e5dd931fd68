package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"devctl/internal/redis"
)

// Valkey 8.1.1 invents a shard ID for each member that runs Redis 7.0. It can then save different IDs for a replica
// and its primary, and refuses to start with that file.

var shardID = regexp.MustCompile(`shard-id=[0-9a-f]+`)

// MendShardIDs gives each replica in a member's nodes.conf the shard ID of its primary. The member must not run.
func MendShardIDs(folder string) error {
	path := filepath.Join(folder, "nodes.conf")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	aligned := alignShardIDs(string(text))
	if aligned == string(text) {
		return nil
	}
	return redis.Rewrite(path, func(mended *os.File) error {
		_, err := mended.WriteString(aligned)
		return err
	})
}

func alignShardIDs(text string) string {
	lines := strings.Split(text, "\n")
	shards := map[string]string{}    // by member
	primaries := map[string]string{} // by member
	for _, line := range lines {
		if fields := strings.Fields(line); len(fields) > 3 {
			shards[fields[0]] = shardID.FindString(fields[1])
			primaries[fields[0]] = fields[3]
		}
	}
	for i, line := range lines {
		member, _, _ := strings.Cut(line, " ")
		top := member
		// During a failover, replicas can follow replicas, even in a circle.
		for seen := map[string]bool{}; !seen[top] && shards[primaries[top]] != ""; top = primaries[top] {
			seen[top] = true
		}
		delete(primaries, top) // the others in a circle then end here too
		lines[i] = shardID.ReplaceAllLiteralString(line, shards[top])
	}
	return strings.Join(lines, "\n")
}
