package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/services/containers"
)

// revisionOf returns the revision of a deployment: the first 12 hex digits of the SHA-256 of its JSON as stored.
// Another version of devctl could write the same deployment differently.
func revisionOf(text []byte) string {
	return api.HashOf(string(text))[:12]
}

// putDeployment sets the deployment that should run. It changes the deployment and its secrets together or not at all.
func (c *controller) putDeployment(w http.ResponseWriter, r *http.Request) error {
	var req api.DeployRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	if err := c.checkDeployment(req); err != nil {
		return err
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	if c.fleet != nil {
		forgetFleet(req.Secrets)
	}
	req.Base = r.URL.Query().Get("base")
	return c.deploy(w, r, s, req)
}

// deploy stores a deployment that was checked. s is the state before it.
func (c *controller) deploy(w http.ResponseWriter, r *http.Request, s state, req api.DeployRequest) error {
	if err := checkSize(s.deployment, req.Deployment); err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: err.Error()}
	}
	if err := checkRecovery(req, s.deployment); err != nil {
		return err
	}
	if err := checkCertificates(req, s.deployment); err != nil {
		return err
	}
	req.Deployment = kind.Complete(req.Deployment, s.values)
	req.Deployment.Volumes = s.volumes
	if s.deployment != nil {
		req.Deployment.Sizes, req.Deployment.ShardData = s.target().Sizes, s.deployment.LargestShard(s.nodes)
		req.Deployment.ShardUses = api.ShardUses(s.nodes)
	}
	if obstacles := plan.Obstacles(req.Deployment.WithEnvironments(), s.assignments); len(obstacles) > 0 {
		return &api.Error{Status: http.StatusConflict, Message: "cannot deploy: " + strings.Join(obstacles, "; "),
			Hint: "Undo the change in the stack's file, or destroy the stack and create it again."}
	}
	if err := kinds.CheckSupported(s.deployment, req.Deployment, s.nodes); err != nil {
		return &api.Error{Status: http.StatusConflict, Message: "cannot deploy: " + err.Error(),
			Hint: "Undo the change in the stack's file until all nodes are upgraded. `devctl outdated` lists the old ones."}
	}
	text, err := json.Marshal(req.Deployment)
	if err != nil {
		return fmt.Errorf("encode deployment: %w", err)
	}
	revision := revisionOf(text)
	if s.worked != nil && s.worked.Undone != nil && s.worked.Undone.Deployed == req.Base {
		req.Base = s.deployed // only the controllers have changed it since
	}
	if overtaken(req.Base, s.deployed, revision) {
		return errOvertaken
	}
	if err := c.forgive(r.Context(), s); err != nil {
		return c.unavailable(r.Context(), err)
	}
	if s.deployment == nil {
		if err := backups.Init(r.Context(), storeIn(c.etcd)); err != nil {
			return c.unavailable(r.Context(), err)
		}
	}
	keep := api.KeepPasswords
	if req.Keep != nil {
		keep = time.Duration(*req.Keep) * time.Second
	}
	changed, err := c.store(r.Context(), text, req.Secrets, keep, req.Base)
	if errors.Is(err, errOvertaken) {
		return err
	}
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	if changed {
		c.record(r, "deployment %s requested", revision)
		if err := c.forgetSecrets(r.Context(), string(text), s); err != nil {
			c.log.Warn("cannot delete old secrets, trying again after the next deployment", "error", err)
		}
	}
	answer := api.DeployResponse{Revision: revision, Changed: changed, Seq: s.told.Seq}
	answer.Degraded = s.changesOnlyServices(req.Deployment) && !s.status(c.self.Stack, time.Now()).Healthy
	httpbody.WriteJSON(w, http.StatusOK, answer)
	return nil
}

// errOvertaken refuses a deployment that would undo another one.
var errOvertaken = &api.Error{Status: http.StatusConflict, Message: "there is another deployment since this one was prepared, so nothing was changed",
	Hint: "`devctl logs devctl-controller` shows who has deployed. Then run the command again."}

// overtaken reports whether the current revision is neither the one that a sender has seen, nor the wanted one. Clients repeat a
// request without an answer.
func overtaken(base, current, wanted string) bool {
	return base != "" && current != base && current != wanted
}

func (c *controller) checkDeployment(req api.DeployRequest) error {
	bad := func(format string, args ...any) error {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf(format, args...)}
	}
	if err := kinds.CheckSettings(req.Deployment); err != nil { // first, as for unknown fields
		return bad("%v", err)
	}
	if req.Deployment.Stack != c.self.Stack {
		return bad("the deployment is for stack %q, but this is stack %q", req.Deployment.Stack, c.self.Stack)
	}
	if len(req.Deployment.Nodes) == 0 {
		return bad("the deployment has no nodes")
	}
	names := map[string]bool{}
	for _, n := range slices.Concat(req.Deployment.Nodes, req.Deployment.Spares) {
		if names[n.Name] {
			return bad("the deployment contains node %q twice", n.Name)
		}
		names[n.Name] = true
		if disk, has := req.Deployment.Disks[n.Name]; has && disk.Device == "" {
			return &api.Error{Status: http.StatusBadRequest, Message: "the disk of " + n.Name + " does not exist yet", Hint: "`devctl up` creates it."}
		}
		if req.Deployment.Workers != nil && n.Role == api.RoleWorker {
			return bad("the deployment has elastic workers, so it must not list %q", n.Name)
		}
	}
	if e := req.Deployment.Workers; e != nil {
		if _, err := netip.ParsePrefix(e.Network); err != nil {
			return bad("invalid network of elastic workers %q", e.Network)
		}
	}
	if a := req.Deployment.Autoscale; a != nil && !a.Valid() {
		return bad("invalid limits for the number of workers: %+v", *a)
	}
	for name := range req.Secrets {
		if name == "" || strings.Contains(name, "/") {
			return bad("invalid secret name %q", name)
		}
	}
	return nil
}

func countNodes(d *api.Deployment) (workers, all int) {
	if d == nil {
		return 0, 0
	}
	listed, elastic := slices.Concat(d.Nodes, d.Spares), 0
	if d.Workers != nil {
		elastic = max(0, d.Workers.Min)
	}
	return max(elastic, len(kind.Group(listed, api.RoleWorker))), len(listed) + elastic
}

// checkSize refuses a deployment that is too large. A stack of an earlier release may keep its size. before is nil for a new stack.
func checkSize(before *api.Deployment, after api.Deployment) error {
	workers, nodes := countNodes(&after)
	if workers > api.MaxWorkers {
		return fmt.Errorf("the deployment has %d workers, must have at most %d", workers, api.MaxWorkers)
	}
	if _, had := countNodes(before); nodes > max(api.MaxNodes, had) {
		return fmt.Errorf("the deployment has %d nodes, must have at most %d", nodes, api.MaxNodes)
	}
	return containers.CheckCounts(before, after)
}

// storeAttempts is how often a change is tried if others change the same data at the same time.
const storeAttempts = 5

// store writes what has changed in the deployment and the secrets, in one transaction. keep is how long replaced passwords
// stay valid. base is as in a DeployRequest.
func (c *controller) store(ctx context.Context, deployment []byte, secrets map[string]string, keep time.Duration, base string) (changed bool, err error) {
	want := map[string]string{discovery.DeploymentKey: string(deployment)}
	for name, secret := range secrets {
		want[discovery.SecretKey(name)] = secret
	}
	for range storeAttempts {
		done, changed, err := c.storeOnce(ctx, want, keep, base)
		if done || err != nil {
			return changed, err
		}
	}
	return false, errors.New("store deployment: too many concurrent changes")
}

// etcdDefaultChanges is how many keys the etcd of an older main node changes in one transaction.
const etcdDefaultChanges = 128

// forgetSecrets deletes the secrets of services that neither the deployment nor a current assignment uses, nor a release
// in the history. It deletes none if there is another deployment by now.
func (c *controller) forgetSecrets(ctx context.Context, deployment string, s state) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	all, err := c.etcd.Get(ctx, discovery.SecretKey(api.InstancePrefix), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	history, err := c.releases(ctx, s)
	if err != nil {
		return err
	}
	assigned := api.Assigned{Assignments: s.assignments}
	assigned.Pack()
	used := map[string]bool{}
	for _, rest := range strings.Split(deployment+encode([]any{assigned, s.worked, history, s.environments()}), "${secret:")[1:] {
		name, _, _ := strings.Cut(rest, "}")
		used[discovery.SecretKey(name)] = true
	}
	var old []clientv3.Op
	for _, kv := range all.Kvs {
		if strings.HasPrefix(string(kv.Key), discovery.SecretKey(api.InstancePrefix+"_")) { // the controllers created it
			continue
		}
		if !used[string(kv.Key)] {
			old = append(old, clientv3.OpDelete(string(kv.Key)))
		}
	}
	for some := range slices.Chunk(old, etcdDefaultChanges) { // each request contains the deployment, so few are better
		latest := clientv3.Compare(clientv3.Value(discovery.DeploymentKey), "=", deployment)
		if _, err := c.etcd.Txn(ctx).If(latest, s.sameEnvironments()).Then(some...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

// storeOnce tries to store once. done is true if nothing had to be written, or if no other write came in between.
func (c *controller) storeOnce(ctx context.Context, want map[string]string, keep time.Duration, base string) (done, changed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	keys := append(slices.Sorted(maps.Keys(want)), discovery.PasswordsKey)
	var gets []clientv3.Op
	for _, key := range keys {
		gets = append(gets, clientv3.OpGet(key))
	}
	have, err := c.etcd.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return false, false, fmt.Errorf("read deployment: %w", err)
	}
	var unchanged []clientv3.Cmp
	now := map[string]string{}
	for i, key := range keys {
		revision := int64(0)
		if kvs := have.Responses[i].GetResponseRange().Kvs; len(kvs) > 0 {
			revision, now[key] = kvs[0].ModRevision, string(kvs[0].Value)
		}
		unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", revision))
	}
	if overtaken(base, revisionOf([]byte(now[discovery.DeploymentKey])), revisionOf([]byte(want[discovery.DeploymentKey]))) {
		return false, false, errOvertaken
	}
	if want, err = replacePasswords(now, want, keep, time.Now()); err != nil {
		return false, false, err
	}
	var puts []clientv3.Op
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, found := now[key]; !found || value != want[key] {
			puts = append(puts, clientv3.OpPut(key, want[key]))
		}
	}
	if len(puts) == 0 {
		return true, false, nil
	}
	resp, err := c.etcd.Txn(ctx).If(unchanged...).Then(puts...).Commit()
	if err != nil {
		return false, false, fmt.Errorf("store deployment: %w", err)
	}
	return resp.Succeeded, resp.Succeeded, nil
}
