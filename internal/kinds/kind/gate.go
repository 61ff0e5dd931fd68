package kind

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Gate rewrites the files of a server's unit, so that they let clients in or keep them out. Files that already do stay as they are.
type Gate func([]api.File) []api.File

// IsIn reports whether the files of an assignment have passed the gate.
func (g Gate) IsIn(a api.Assignment) bool { return slices.Equal(a.Files, g(a.Files)) }

// Apply returns a unit with the gate in its files, so it also holds after a restart. While the gate of an assigned unit changes,
// nothing else does. All members can then take it at once, while they run.
func (g Gate) Apply(u Unit, current []api.Assignment) Unit {
	old, assigned := lists.Find(current, func(a api.Assignment) bool { return a.Unit == u.Unit && a.Node == u.Node })
	if assigned && !g.IsIn(old) {
		u.Assignment = old
		u.Hash = ""
		u.Reloads = true
	}
	u.Files = g(u.Files)
	return u
}
