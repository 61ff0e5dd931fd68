package machines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops"
)

// mayHaveMembers reports whether a node may have a member of a database or of a replicated folder.
func mayHaveMembers(ctx context.Context, c ops.Observer, node string) bool {
	now, err := ops.Ask(ctx, c.Assignments)
	moves := func(set containers.DataSet) bool { return !set.IsPlain() && set.On(node) }
	return err != nil || slices.ContainsFunc(containers.DataSets(now.StackFacts, now.Assignments, nil), moves)
}

// CheckDataStays refuses to wipe nodes that run with a plain volume, even an unused one, or that have the last good
// member of a PostgreSQL server. The checks of a deployment expect a node with the same name to have the same member.
func CheckDataStays(ctx context.Context, s ops.Stack, leaving []string) error {
	what := "give up " + strings.Join(leaving, ", ") + ", nothing was changed"
	now, err := ops.Ask(ctx, s.API.Assignments)
	if err != nil {
		return fmt.Errorf("%s: list the data: %w", what, err)
	}

	for _, set := range containers.DataSets(now.StackFacts, now.Assignments, nil) {
		isLost := slices.ContainsFunc(leaving, set.On) && len(lists.Without(set.InSync(), leaving)) == 0
		holder, runs := lists.Find(now.Live, func(n api.Identity) bool { return set.On(n.Name) })
		switch {
		case isLost && set.IsPlain() && runs:
			return ops.WithNext(fmt.Errorf("%s has the only copy of %s, nothing was changed", holder.Name, set),
				"%s saves it, and %s deletes it", "volume export "+set.Name+" FILE", "volume delete "+set.Name)
		case isLost && set.Kind == containers.PostgresServer:
			return ops.WithNext(fmt.Errorf("%s: %s has no other member in sync", what, set),
				"%s adds members; if the data is lost, run %s, and restore it later",
				"postgres update "+set.Name+" --replicas 2", "postgres delete "+set.Name)
		}
	}
	return nil
}
