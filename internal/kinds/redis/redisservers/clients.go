package redisservers

import (
	"net/http"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/sentinel"
	"devctl/units"
)

// ExecClient is how operators use the server in the request's Name. It runs Argv, which is redis-cli with its
// arguments, in a new container on the primary's node. In a member's container, it could read the manager's password.
const ExecClient api.ExecAction = "redis-client"

// Command returns what a node runs for ExecClient. firewall has the rules for the node's containers.
func Command(now kind.State, req api.ExecRequest, firewall string) (out execstream.Command, _ error) {
	s := stateOf(now)
	one, err := s.servers.find(req.Name)
	if err != nil {
		return out, err
	}
	isPrimary := func(a api.Assignment) bool { return a.Node == req.Node && a.Instance.Number == max(1, one.Primary) }
	primary, hosts := lists.Find(s.assigned(one.RedisServer), isPrimary)
	node, live := s.Node(req.Node)
	switch {
	case !hosts || !live:
		return out, kind.Refuse(http.StatusConflict, "Run the command again.", "the primary of Redis server %s does not run on %.80q", one.Name, req.Node)
	case len(req.Argv) == 0 || req.Number == 0:
		return out, kind.Refuse(http.StatusBadRequest, "", "the command or its container's number is missing")
	}

	client := units.Client{
		Unit: primary.Unit, Number: req.Number, Image: s.Deployment.Images.Of(one.Engine),
		Firewall: firewall, Variables: []string{"REDISCLI_AUTH"}, Terminal: req.Terminal,
	}
	address := []string{"-h", node.Address, "-p", strconv.Itoa(primary.Instance.Ports[sentinel.ServerPort])}
	return execstream.Command{
		Argv:     client.Command(slices.Concat(req.Argv[:1], address, req.Argv[1:])),
		Env:      []string{"REDISCLI_AUTH=" + one.Password},
		Cancel:   units.CancelOnce(client.Unit, client.Number),
		Terminal: req.Terminal,
	}, nil
}
