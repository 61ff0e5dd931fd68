// Package deploy checks and stores what users want to run. The leader carries it out.
package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/controller/databases"
	"devctl/internal/controller/fleet"
	"devctl/internal/controller/history"
	"devctl/internal/controller/imagerelay"
	"devctl/internal/controller/passwords"
	"devctl/internal/controller/relay"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// API accepts deployments, and changes of their parts.
type API struct {
	server.Backend
	Images   imagerelay.Relay
	Agents   relay.Agents
	HasFleet bool // the controllers need a token to change machines
}

// Routes returns its part of the controllers' API. An app's request only reaches its own services, and the planner
// refuses those that use the data of another owner.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPut, Path: api.PathDeployment, Role: api.Admin, Changes: kind.NoData, Handle: httpbody.WithJSON(h.putDeployment)},
		{Method: http.MethodPut, Path: api.PathServices, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.putServices)},
		{Method: http.MethodGet, Path: api.PathServices, Role: api.Previewer, Handle: h.getServices},
		{Method: http.MethodPost, Path: api.PathControl, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.postControl)},
		{Method: http.MethodPost, Path: api.PathRollback, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.postRollback)},
		{Method: http.MethodPut, Path: api.PathEnvironments, Role: api.Previewer, Changes: kind.NoData, Handle: httpbody.WithJSON(h.putEnvironment)},
		{Method: http.MethodPost, Path: api.PathHash, Role: api.Previewer, Changes: kind.NoData, Handle: httpbody.WithJSON(h.postHash)},
		{Method: http.MethodGet, Path: api.PathAssignments, Role: api.Admin, Handle: h.getAssignments},
	}
}

// putDeployment sets the deployment that should run. It changes the deployment and its secrets together or not at all.
func (h API) putDeployment(w http.ResponseWriter, r *http.Request, req api.DeployRequest) error {
	if err := checkDeployment(h.Self.Stack, req); err != nil {
		return err
	}

	s, err := h.Read(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	if err := checkKeepsApps(r, s, req.Deployment); err != nil {
		return err
	}

	s = s.Of("")
	if s.Deployment != nil {
		req.Deployment.Services = withApps(req.Deployment, s.Deployment.Services)
	}
	if err := checkKeepsFields(r, s.Deployment, req.Deployment); err != nil {
		return err
	}

	if err := h.checkKeepsServiceKey(r, req.Secrets[api.SecretServiceKey]); err != nil {
		return err
	}

	if h.HasFleet {
		fleet.ForgetToken(req.Secrets)
	}
	req.Base = r.URL.Query().Get("base")
	req.Project = r.URL.Query().Get("project")
	if r.URL.Query().Has("closed") {
		req.ClosedPorts = strings.Fields(r.URL.Query().Get("closed"))
	}
	return h.deploy(w, r, s, req)
}

// deploy stores a deployment that was checked. s is the state before it.
func (h API) deploy(w http.ResponseWriter, r *http.Request, s state.State, req api.DeployRequest) error {
	return h.deployWith(w, r, s, req, intentOf(r, s, req.Deployment))
}

// deployWith is deploy for a rollback or a restart, which means more than its deployment says.
func (h API) deployWith(w http.ResponseWriter, r *http.Request, s state.State, req api.DeployRequest, meant intent) error {
	ctx := r.Context()
	if err := h.checkRequest(ctx, s, req); err != nil {
		return err
	}
	if s.Closed() {
		return errClosed
	}
	if meant.control == nil {
		req.Deployment.Services = databases.Resume(s, req.Deployment.Services)
	}
	if err := checkFeasible(s, req.Deployment.With(s.Facts())); err != nil {
		return err
	}
	if err := h.checkDatabases(ctx, s, meant.among(s.Own(req.Deployment.Services)), req.Secrets, meant.command()); err != nil {
		return err
	}

	text, err := json.Marshal(req.Deployment)
	if err != nil {
		return fmt.Errorf("encode deployment: %w", err)
	}
	revision := s.After(req.Deployment).Base()
	if worked := s.OwnWorked(); worked != nil && worked.Undone != nil && worked.Undone.Deployed == req.Base {
		req.Base = s.Base() // only the controllers have changed it since
	}
	if overtaken(req.Base, s.Base(), revision) {
		return errOvertaken
	}

	changed, err := h.storeDeployment(ctx, s, req, deploymentKeys(s, req, text, meant))
	if err != nil {
		return err
	}
	if changed {
		h.Record(r, "%s requested", meant.describe(s, req.Deployment))
		h.cleanUp(ctx, s, req.Deployment.Apps, string(text))
	}

	buildsErr := kinds.NoteBuilds(ctx, h.Keys(), req.Deployment, buildsOf(r))
	checkoutErr := h.noteCheckout(r, s, req.Deployment)
	if err := errors.Join(buildsErr, checkoutErr); err != nil {
		return h.Unavailable(ctx, err)
	}

	answer := api.DeployResponse{Revision: revision, Changed: changed, Seq: s.Told.Seq}
	answer.Degraded = changesOnlyServices(s, req.Deployment) && !status.Of(s, h.Self.Stack, time.Now()).Healthy
	return server.Reply(w, answer)
}

// checkRequest makes the checks that all ways to deploy share, on the request as it was sent.
func (h API) checkRequest(ctx context.Context, s state.State, req api.DeployRequest) error {
	if err := checkSize(s.Deployment, req.Deployment); err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: err.Error()}
	}
	if err := checkProjectName(req.Project); err != nil {
		return err
	}
	if err := checkRecovery(req, s.Deployment); err != nil {
		return err
	}
	return h.checkCertificates(ctx, req)
}

// checkFeasible refuses a deployment that the stack's nodes cannot run.
func checkFeasible(s state.State, next api.Target) error {
	if obstacles := s.Obstacles(next.WithEnvironments()); len(obstacles) > 0 {
		return &api.Error{Status: http.StatusConflict, Message: "cannot deploy" + state.Because(strings.Join(obstacles, "\n")),
			Hint: "Do what the brackets say, if there are any, or undo the change in " + filesOf(s) + "."}
	}
	return kinds.CheckLostVolumes(s.Deployment, next)
}

// deploymentKeys returns what a request writes to etcd. text is its encoded deployment.
func deploymentKeys(s state.State, req api.DeployRequest, text []byte, meant intent) map[string]string {
	keys := map[string]string{discovery.DeploymentKey: string(text)}
	for name, secret := range req.Secrets {
		keys[discovery.SecretKey(name)] = secret
	}
	if state.RevisionOf(text) != s.Deployed && !maps.Equal(meant.skipped, s.Skipped) {
		keys[discovery.SkippedKey] = state.Encode(meant.skipped)
	}
	if len(changedServices(s, req.Deployment)) > 0 { // a restart must not take a pending release from its author
		key, value := history.Request(s.App(), s.Own(req.Deployment.Services), meant.source)
		keys[key] = value
	}
	if req.Project != "" && s.App() == "" { // an older devctl names none
		keys[discovery.ProjectKey] = state.Encode(req.Project)
	}
	if req.ClosedPorts != nil && !slices.Equal(req.ClosedPorts, s.ClosedPorts) {
		keys[discovery.ClosedPortsKey] = state.Encode(req.ClosedPorts)
	}
	return keys
}

// storeDeployment writes the keys of a request, and reports whether any has changed. Its errors are for the client.
func (h API) storeDeployment(ctx context.Context, s state.State, req api.DeployRequest, keys map[string]string) (bool, error) {
	if err := h.forgive(ctx, s); err != nil {
		return false, h.Unavailable(ctx, err)
	}

	base := req.Base
	hasApps := len(s.Apps().Names) > 0
	if hasApps { // the new deployment has the services of other apps as s knows them
		base = s.Deployed
	}
	keepPasswords := api.KeepPasswords
	if req.Keep != nil {
		keepPasswords = time.Duration(*req.Keep) * time.Second
	}

	changed, err := h.save(ctx, keys, keepPasswords, base)
	switch {
	case errors.Is(err, errOvertaken) && hasApps:
		return false, errRaced
	case errors.Is(err, errOvertaken):
		return false, err
	case err != nil:
		return false, h.Unavailable(ctx, err)
	}
	return changed, nil
}

// cleanUp deletes the releases and secrets that a stored deployment has made obsolete. s is the state before it.
func (h API) cleanUp(ctx context.Context, s state.State, listed api.Apps, deployment string) {
	historiesErr := h.keepHistories(ctx, s, listed, time.Now())
	secretsErr := h.forgetSecrets(ctx, deployment, s)
	if err := errors.Join(historiesErr, secretsErr); err != nil {
		h.Log.Warn("cannot delete old secrets or releases, trying again after the next deployment", "error", err)
	}
}

// buildsOf returns when the sender has built devctl's images. An older devctl does not say that.
func buildsOf(r *http.Request) map[string]time.Time {
	built := map[string]time.Time{}
	for _, text := range r.URL.Query()["built"] {
		ref, number, _ := strings.Cut(text, "@")
		if seconds, err := strconv.ParseInt(number, 10, 64); err == nil && seconds > 0 {
			built[ref] = time.Unix(seconds, 0)
		}
	}
	return built
}

var errClosed = kind.Refuse(http.StatusConflict, "`devctl destroy` continues, and `devctl backup cancel` starts its services again.",
	"the stack is closed for its last backup, so nothing was changed")

// errOvertaken refuses a deployment that would undo another one.
var errOvertaken = &api.Error{Status: http.StatusConflict, Message: "there is another deployment since this one was prepared, so nothing was changed",
	Hint: "`devctl logs devctl-controller` shows who has deployed. Then run the command again."}

// overtaken reports whether the current revision is neither the one that a sender has seen, nor the wanted one. Clients repeat a
// request without an answer.
func overtaken(base, current, wanted string) bool {
	return base != "" && current != base && current != wanted
}

// changesOnlyServices reports whether a deployment has other services than the current one, and is otherwise the same.
func changesOnlyServices(s state.State, next api.Deployment) bool {
	if s.Deployment == nil || state.Encode(next.Services) == state.Encode(s.Deployment.Services) {
		return false
	}
	next.Services = s.Deployment.Services
	return state.Encode(next) == state.Encode(s.Deployment)
}

// forgive forgets that a deployment was undone, before there is another one.
func (h API) forgive(ctx context.Context, s state.State) error {
	if s.Worked == nil || s.OwnWorked().Undone == nil {
		return nil
	}

	forgiven := *s.OwnWorked()
	forgiven.Undone = nil
	put := clientv3.OpPut(discovery.ServicesKey, state.Encode(s.WithOwnWorked(forgiven)))
	unchanged := clientv3.Compare(clientv3.ModRevision(discovery.ServicesKey), "<", s.Revision+1) // by the judge of another app
	_, err := h.Commit(ctx, []clientv3.Cmp{store.SameDeployment(s), unchanged}, put)
	return err
}

// save writes the keys of a deployment that have changed, in one transaction. keep is how long replaced passwords
// stay valid. base is as in a DeployRequest.
func (h API) save(ctx context.Context, want map[string]string, keep time.Duration, base string) (bool, error) {
	for range store.Attempts {
		done, changed, err := h.saveOnce(ctx, want, keep, base)
		if done || err != nil {
			return changed, err
		}
	}
	return false, errors.New("store deployment: too many concurrent changes")
}

// saveOnce tries to store once. done is true if nothing had to be written, or if no other write came in between.
func (h API) saveOnce(ctx context.Context, want map[string]string, keep time.Duration, base string) (done, changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()

	stored, unchanged, err := h.readKeys(ctx, append(slices.Sorted(maps.Keys(want)), discovery.PasswordsKey))
	if err != nil {
		return false, false, fmt.Errorf("read deployment: %w", err)
	}
	storedRevision := state.RevisionOf([]byte(stored[discovery.DeploymentKey]))
	wantedRevision := state.RevisionOf([]byte(want[discovery.DeploymentKey]))
	if overtaken(base, storedRevision, wantedRevision) {
		return false, false, errOvertaken
	}

	if want, err = passwords.Replace(stored, want, keep, time.Now()); err != nil {
		return false, false, err
	}
	var puts []clientv3.Op
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, found := stored[key]; !found || value != want[key] {
			puts = append(puts, clientv3.OpPut(key, want[key]))
		}
	}
	if len(puts) == 0 {
		return true, false, nil
	}

	if done, err = h.Commit(ctx, unchanged, puts...); err != nil {
		return false, false, fmt.Errorf("store deployment: %w", err)
	}
	return done, done, nil
}

// readKeys returns the values of those keys that exist, and the conditions that none of the keys has changed since.
func (h API) readKeys(ctx context.Context, keys []string) (values map[string]string, unchanged []clientv3.Cmp, err error) {
	gets := lists.Map(keys, func(key string) clientv3.Op { return clientv3.OpGet(key) })
	answer, err := h.Etcd.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, nil, err
	}

	values = map[string]string{}
	for i, key := range keys {
		var revision int64
		if kvs := answer.Responses[i].GetResponseRange().Kvs; len(kvs) > 0 {
			revision = kvs[0].ModRevision
			values[key] = string(kvs[0].Value)
		}
		unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", revision))
	}
	return values, unchanged, nil
}

// forgetSecrets deletes the secrets of services that neither the deployment nor a current assignment uses, nor a release
// in the history. It deletes none if there is another deployment by now.
func (h API) forgetSecrets(ctx context.Context, deployment string, s state.State) error {
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()

	all, err := h.Etcd.Get(ctx, discovery.SecretKey(api.InstancePrefix), clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("list the secrets of services: %w", err)
	}
	releases, err := history.OfAllApps(ctx, h.Store, s)
	if err != nil {
		return err
	}

	values := map[string]string{}
	for _, kv := range all.Kvs {
		values[string(kv.Key)] = string(kv.Value)
	}
	if err := h.keepMarks(ctx, s, releases, values); err != nil {
		return fmt.Errorf("keep the marks of the generated secrets: %w", err)
	}

	assigned := api.Assigned{Assignments: s.Assignments}
	assigned.Pack()
	used := secretKeysIn(deployment + state.Encode([]any{assigned, s.Worked, releases, s.Environments()}))

	var deletes []clientv3.Op
	for key := range values {
		ofControllers := strings.HasPrefix(key, discovery.SecretKey(api.InstancePrefix+"_"))
		if !ofControllers && !used[key] {
			deletes = append(deletes, clientv3.OpDelete(key))
		}
	}

	for some := range slices.Chunk(deletes, store.MaxChanges) { // each request contains the deployment, so few are better
		latest := clientv3.Compare(clientv3.Value(discovery.DeploymentKey), "=", deployment)
		if _, err := h.Commit(ctx, []clientv3.Cmp{latest, sameEnvironments(s)}, some...); err != nil {
			return fmt.Errorf("delete unused secrets: %w", err)
		}
	}
	return nil
}

// secretKeysIn returns the keys of the secrets for which a text has placeholders.
func secretKeysIn(text string) map[string]bool {
	keys := map[string]bool{}
	for _, rest := range strings.Split(text, "${secret:")[1:] {
		name, _, _ := strings.Cut(rest, "}")
		keys[discovery.SecretKey(name)] = true
	}
	return keys
}
