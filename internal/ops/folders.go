package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// awaitFolders waits until the nodes that stay have all files of the replicated folders. A copy stops as soon as its node leaves the
// deployment.
func (s Stack) awaitFolders(ctx context.Context, leaving []string) error {
	if now, err := s.API.Assignments(ctx); err != nil || len(now.Folders) == 0 {
		return WithNext(err, "%s shows more", "status")
	}
	what := strings.Join(leaving, ", ")
	_, err := s.wait(ctx, wait{who: what, until: "other nodes have the files of its replicated folders", timeout: healTimeout, fits: func(st api.Status) bool {
		return !slices.ContainsFunc(st.Folders, func(f api.FolderStatus) bool { return f.Needs(leaving...) })
	}})
	if err != nil {
		return WithNext(fmt.Errorf("remove %s, nothing was changed: %w", what, err), "%s shows which copies are behind", "status")
	}
	return nil
}
