package relay

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/scheduler"
)

func (h Agents) getUnwritten(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Read(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	return server.Reply(w, append([]string{}, h.Unwritten(r.Context(), s, r.URL.Query()["name"])...))
}

// Unwritten returns those of the services' volumes that have nothing that a service has written. It leaves out the ones
// whose nodes do not confirm that, and replicated ones.
func (h Agents) Unwritten(ctx context.Context, s state.State, volumes []string) []string {
	if s.Deployment == nil {
		return nil
	}
	stack := s.Target()
	volumes = lists.Filter(volumes, func(name string) bool { return kinds.IsPlainVolume(stack, name) })

	var asked []string
	for _, name := range volumes {
		asked = append(asked, storedAs(stack, name)...)
	}
	nodeOf := func(stored string) string {
		node, _ := api.SplitLocation(stack.Volumes[stored])
		return node
	}
	names := lists.Map(asked, nodeOf)
	nodes := lists.Filter(s.Nodes, func(n api.NodeRecord) bool { return slices.Contains(names, n.Name) })
	answers := h.readAll[[]string](ctx, nodes, api.UnwrittenURI(asked))

	mayHaveData := func(stored string) bool {
		return scheduler.IsLost(stack, stored) || !slices.Contains(answers[nodeOf(stored)], stored)
	}
	return lists.Filter(volumes, func(name string) bool { return !slices.ContainsFunc(storedAs(stack, name), mayHaveData) })
}

// storedAs returns the names under which nodes have a volume: its own, and those of further instances. There are none
// until its service gets a node.
func storedAs(stack api.Target, volume string) []string {
	ofInstances := strings.TrimSuffix(api.InstanceVolume(volume, 2), "2")
	return lists.Filter(lists.Keys(stack.Volumes, nil), func(name string) bool {
		return name == volume || strings.HasPrefix(name, ofInstances)
	})
}
