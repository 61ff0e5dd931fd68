package deploy

import (
	"fmt"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
)

// intent is what a request means beyond its deployment.
type intent struct {
	source  api.Source
	skipped state.Tasks         // they count as finished
	control *api.ControlRequest // set for a restart, a stop or a start
}

// intentOf returns that of an ordinary deployment. s is the state before it.
func intentOf(r *http.Request, s state.State, next api.Deployment) intent {
	user, _ := server.SenderOf(r)
	return intent{
		source:  api.Source{User: user, Caller: kind.Caller(r), Commit: api.CommitIn(r.URL.Query())},
		skipped: s.StillSkipped(next.Services),
	}
}

// among returns the services that the request is about.
func (i intent) among(services []api.Service) []api.Service {
	if i.control == nil {
		return services
	}
	return lists.Filter(services, func(s api.Service) bool { return slices.Contains(i.control.Services, s.Name) })
}

// command returns the one that sends such a request.
func (i intent) command() string {
	if i.source.RollbackTo > 0 {
		return fmt.Sprint("devctl rollback ", i.source.RollbackTo)
	}
	return "devctl deploy"
}

// describe names the request for its event.
func (i intent) describe(s state.State, next api.Deployment) string {
	changed := history.Few(changedServices(s, next))
	switch {
	case i.control != nil:
		return fmt.Sprintf("%s of %s", i.control.Action, history.Few(i.control.Services))
	case changed == "":
		return "change of the stack's configuration"
	case i.source.RollbackTo > 0:
		return fmt.Sprintf("rollback of %s to release %d", changed, i.source.RollbackTo)
	case i.source.Commit.Hash != "":
		return fmt.Sprintf("deploy of %s from commit %s", changed, i.source.Commit)
	}
	return "deploy of " + changed
}

// changedServices returns the services of the state's owner that a deployment adds, changes or removes.
func changedServices(s state.State, next api.Deployment) []string {
	var before []api.Service
	if s.Deployment != nil {
		before = s.Own(s.Deployment.Services)
	}
	return history.Differing(before, s.Own(next.Services))
}
