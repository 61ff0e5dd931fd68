package deploy

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/secrettext"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/lists"
	"devctl/internal/base/secretfile"
	"devctl/internal/controller/history"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

// errNotDeployed refuses what needs a deployment by an admin.
var errNotDeployed = &api.Error{Status: http.StatusConflict, Message: "an admin has not deployed the stack with this version of devctl yet",
	Hint: "Ask an admin of the stack to run `devctl deploy`."}

// archiveSecret matches the secrets with the URL of an image or of mounted files. They are in the environment of a unit that runs as root, also after
// their service is gone.
var archiveSecret = regexp.MustCompile(`-(image|files)-[0-9a-f]{12}$`)

// putServices replaces the services of one app or of the stack's owner, and nothing else. Operators may do this, so it does
// not trust what they send.
func (h API) putServices(w http.ResponseWriter, r *http.Request, req api.ServicesRequest, s state.State) error {
	if err := checkBase(s, req.Base); err != nil {
		return err
	}

	req.Services = s.Own(req.Services)
	secrets, err := h.admit(r.Context(), s, req)
	if err != nil {
		return err
	}

	d := *s.Deployment // save checks that it is still the latest one
	d.Services = s.WithOwn(req.Services, d.Services)
	if err := checkKeepsFields(r, s.Deployment, d); err != nil {
		return err
	}

	project := r.URL.Query().Get("project")
	return h.deploy(w, r, s, api.DeployRequest{Deployment: d, Secrets: secrets, Base: req.Base, Project: project})
}

// admit refuses what only an admin may deploy. It gives the services the URLs of their images, and returns all secrets.
func (h API) admit(ctx context.Context, s state.State, req api.ServicesRequest) (map[string]string, error) {
	s = s.WithEnvironments()
	problems := kinds.Refusals(*s.Deployment, req.Services)
	for name := range req.Secrets {
		if !kinds.IsServiceSecret(name) {
			problems = append(problems, fmt.Sprintf("%q is not a secret of a service", name))
		} else if archiveSecret.MatchString(name) {
			problems = append(problems, fmt.Sprintf("%q is named like the URL of an image: use a name that does not end in \"image\" or \"files\"", name))
		}
	}
	if len(problems) > 0 {
		return nil, &api.Error{Status: http.StatusForbidden, Message: "an operator cannot deploy this" + state.Because(strings.Join(problems, "\n"))}
	}

	secrets := map[string]string{}
	maps.Copy(secrets, req.Secrets)
	if facts.Of(string(s.Deployment.Endpoint.Platform)).Anonymous && h.Images.Open != nil {
		if err := h.Images.Sign(ctx, req.Services, secrets); err != nil {
			return nil, err
		}
	}
	return secrets, nil
}

// postHash returns the hash of a text with the key that only admins have.
func (h API) postHash(w http.ResponseWriter, r *http.Request, req api.HashRequest) error {
	if role := server.RoleOf(r); !role.Includes(api.Operator) { // hashes decrypt the secret variables
		s, err := h.Read(r.Context())
		if err != nil {
			return h.Unavailable(r.Context(), err)
		}
		if s.Deployment == nil {
			return errNotDeployed
		}
		if err := kinds.CheckDeployer(*s.Deployment, role); err != nil {
			return err
		}
	}

	name := api.SecretServiceKey
	if strings.HasPrefix(req.Text, secretfile.OwnKeyPrefix) {
		name = api.SecretVariablesKey
	}
	key, err := h.Get(r.Context(), discovery.SecretKey(name))
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	if len(key.Kvs) == 0 && name == api.SecretVariablesKey {
		return &api.Error{Status: http.StatusConflict, Message: "the controllers lack the key of the secret variables",
			Hint: "An admin sends it with `devctl up`."}
	}
	if len(key.Kvs) == 0 {
		return errNotDeployed
	}
	return server.Reply(w, api.HashResponse{Hash: servicekey.Hash(string(key.Kvs[0].Value), req.Text)})
}

// postRollback deploys the services of a release again. They change in the same order as in any deployment.
func (h API) postRollback(w http.ResponseWriter, r *http.Request, req api.RollbackRequest, s state.State) error {
	if err := checkBase(s, req.Base); err != nil {
		return err
	}

	all, err := history.Releases(r.Context(), h.Store, s)
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	at := slices.IndexFunc(all, func(one history.Release) bool { return one.Number == req.Number })
	if at < 0 {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("there is no release %d", req.Number), Hint: "`devctl history` lists them."}
	}

	d := *s.Deployment
	present := s.Own(d.Services)
	released := planner.OnEachWorker(kinds.RollBack(all[at].Services, present), d.Nodes)
	for i, old := range released {
		released[i].Control = planner.ControlOf(old, s.Deployment.Services)
	}

	own := secrettext.KeepPresent(released, present)
	if sameVersions(own, present) && !sameVersions(released, present) {
		message := fmt.Sprintf("release %d only has other secrets, and a rollback keeps the present ones", req.Number)
		hint := "To undo a secret, set its old value and deploy. `devctl history` lists earlier releases."
		return &api.Error{Status: http.StatusConflict, Message: message, Hint: hint}
	}

	d.Services = s.WithOwn(own, d.Services)
	if problems := rollbackRefusals(*s.Deployment, own, server.RoleOf(r)); len(problems) > 0 {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("cannot return to release %d: %s", req.Number, strings.Join(problems, "\n  "))}
	}
	if err := h.checkKeepsData(r.Context(), s, own, req); err != nil {
		return err
	}

	meant := intentOf(r, s, d)
	meant.source.RollbackTo = req.Number
	meant.source.Commit = all[at].Source.Commit
	if !req.RunTasks {
		maps.Copy(meant.skipped, state.TasksOf(own)) // they have all finished, or it would not be a release
	}
	return h.deployWith(w, r, s, api.DeployRequest{Deployment: d, Base: req.Base}, meant)
}

// checkKeepsData refuses a rollback after which the released services lack data that the request does not name. The
// refusal lists all such data, so that a client can ask its user.
func (h API) checkKeepsData(ctx context.Context, s state.State, released []api.Service, req api.RollbackRequest) error {
	all := kinds.LeftBehind(s.Own(s.Deployment.Services), released, s.Facts())
	allowed := strings.Split(req.AllowDataLoss, ",")
	isAllowed := func(left kinds.Left) bool { return slices.Contains(allowed, left.Name) }
	if len(slices.DeleteFunc(slices.Clone(all), isAllowed)) == 0 {
		return nil
	}

	unwritten := h.Agents.Unwritten(ctx, s, kinds.LeftVolumes(all))
	all = lists.Filter(all, func(left kinds.Left) bool { return !left.Data.IsAmong(unwritten) })
	stopping := slices.DeleteFunc(slices.Clone(all), isAllowed)
	if len(stopping) == 0 {
		return nil
	}

	texts := lists.Map(stopping, func(left kinds.Left) string { return left.Text })
	return &api.Error{
		Status:  http.StatusConflict,
		Code:    api.ErrorLeavesData,
		Message: fmt.Sprintf("services would lack their data in release %d, so nothing was changed:\n  %s", req.Number, strings.Join(texts, "\n  ")),
		Hint:    "If you want this, add --allow-data-loss to `devctl rollback`. That needs devctl 0.10 or later.",
		Left:    new(lists.Map(all, func(left kinds.Left) api.LeftData { return left.LeftData })),
	}
}

func sameVersions(a, b []api.Service) bool {
	return slices.EqualFunc(a, b, func(a, b api.Service) bool { return state.HashOf(a) == state.HashOf(b) })
}

// rollbackRefusals returns why old services may not replace those of d. An operator does not get back rights that an admin has
// taken from a service. Nobody gets back ports that are closed or taken by now.
func rollbackRefusals(d api.Deployment, old []api.Service, role api.AccessRole) []string {
	old = slices.Clone(old)
	tcp, _ := api.PublishedPorts(d.Services)
	for i, s := range old {
		// The archives do not come from the client.
		s.Archive = ""
		s.Copies.Archive = ""
		if role == api.Admin {
			s = api.Service{Name: s.Name, Image: s.Image, Ports: s.Ports, UDP: s.UDP}
		}

		s.Ports = slices.Clone(s.Ports)
		for n, p := range s.Ports {
			if slices.Contains(tcp, p.Published) {
				s.Ports[n].Published = 0
			}
		}
		old[i] = s
	}
	return kinds.Refusals(d, old)
}
