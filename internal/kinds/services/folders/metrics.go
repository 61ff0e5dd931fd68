package folders

import (
	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

func metrics(_ kind.State, st api.Status, to metric.Subject) {
	for _, f := range st.Folders {
		complete := lists.Count(f.Copies, func(c api.CopyStatus) bool { return c.Responds && c.Complete })
		kind.AddReplicas(kind.Of(to, "folder", f.Name), max(0, complete-1), max(0, len(f.Copies)-1))
	}
}
