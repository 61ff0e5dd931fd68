package redisservers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// openServer returns the data of a server.
func openServer(ctx context.Context, c kind.Controller, name string) (io.ReadCloser, error) {
	s, one, err := findServer(ctx, c, name)
	if err != nil {
		return nil, err
	}
	if one.Restoring != "" {
		return nil, fmt.Errorf("it only has a part of backup %s", one.Restoring)
	}
	if err := kind.Backups.In(s.Values).CheckWhole(api.DropRedis.Named(name)); err != nil {
		return nil, backups.Lasting(err)
	}
	return s.copyData(ctx, one)
}

func (s state) copyData(ctx context.Context, one server) (io.ReadCloser, error) {
	address, err := s.primary(one.RedisServer)
	if err != nil {
		return nil, err
	}
	return insist(busyAttempts, func() (io.ReadCloser, error) { return redis.Copy(ctx, address, sentinel.Manager(s.manager)) })
}

// findServer returns the latest state, and a server in it.
func findServer(ctx context.Context, c kind.Controller, name string) (state, server, error) {
	s, err := look(ctx, c)
	if err != nil {
		return s, server{}, c.Unavailable(ctx, err)
	}
	one, err := s.servers.find(name)
	return s, one, err
}

// getServerData streams the data of a Redis server.
func (k *keeper) getServerData(w http.ResponseWriter, r *http.Request) error {
	data, err := openServer(r.Context(), k.Controller, r.URL.Query().Get("name"))
	if err == nil {
		httpbody.SendFile(w, r, data, k.Log)
	}
	return err
}

// restoredServer is the kind.Changes of postServerData.
func restoredServer(r *http.Request) kind.Owned {
	var saved api.SavedServer
	_ = json.Unmarshal([]byte(r.URL.Query().Get("server")), &saved) // the route refuses what this cannot read
	return containers.Data{Kind: containers.RedisServer, Name: saved.Name}
}

// postServerData restores a Redis server, from the request or from a stored backup.
func (k *keeper) postServerData(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	query := r.URL.Query()
	var saved api.SavedServer
	name := query.Get("backup")
	if _, err := backup.Begun(name); err != nil || json.Unmarshal([]byte(query.Get("server")), &saved) != nil {
		return kind.Refuse(http.StatusBadRequest, "", "%q does not name a server in a backup", r.URL.RawQuery)
	}
	if err := httpbody.Unlimited(w); err != nil { // a check takes long
		return err
	}

	current, err := look(ctx, k.Controller)
	if err != nil {
		return k.Unavailable(ctx, err)
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(r.Body), nil }
	if query.Get("stored") == "true" {
		if open, err = checkSaved(ctx, k.Controller, current, name, saved.Name); err != nil {
			return err
		}
	}

	subject := api.DropRedis.Named(saved.Name)
	restore := func(ctx context.Context) error { return k.restoreServer(ctx, w, r, saved, open) }
	if one, missing := current.servers.find(saved.Name); missing == nil && one.IsSaved() && query.Get("replace") == "true" {
		err = backups.Replace(ctx, k.Controller, backups.Replacing(r, subject, name), restore)
	} else if err = kind.CheckOpen(current.Values, subject); err == nil {
		err = restore(ctx)
	}
	if err != nil {
		return httpbody.Abandon(httpbody.Reader(w, r.Body), err)
	}
	return httpbody.OK(w, struct{}{})
}

// opener opens the file of a server.
type opener func() (io.ReadCloser, error)

// restoreServer writes the keys that a request names.
func (k *keeper) restoreServer(ctx context.Context, w http.ResponseWriter, r *http.Request, saved api.SavedServer, open opener) error {
	current, err := look(ctx, k.Controller)
	if err != nil {
		return k.Unavailable(ctx, err)
	}
	file, err := open()
	if err != nil {
		return err
	}
	defer file.Close()

	replace := r.URL.Query().Get("replace") == "true"
	if err := k.beginServer(ctx, current, r.URL.Query().Get("backup"), saved, replace); err != nil {
		return err
	}
	k.Record(r, "restore of Redis server %s requested", saved.Name)
	return k.fillServer(ctx, saved.Name, httpbody.Reader(w, file), replace)
}

// checkSaved checks the file of a server in a stored backup.
func checkSaved(ctx context.Context, c kind.Controller, s state, name, server string) (opener, error) {
	open, err := backup.CheckStored(ctx, c.Backups(s.Deployment), name, backup.ServerPart.Named(server), c.BackupKeys(ctx))
	if errors.Is(err, backup.ErrNoFile) {
		return nil, noServer(server)
	}
	return func() (io.ReadCloser, error) { return open(0) }, err
}

// undo gives a server exactly the keys that a drop has saved.
func undo(ctx context.Context, c kind.Controller, d api.Drop) error {
	s, one, err := findServer(ctx, c, d.Name)
	if err != nil {
		return err
	}
	var open opener
	if d.Backup != "" { // otherwise it had no keys
		if open, err = checkSaved(ctx, c, s, d.Backup, d.Name); err != nil {
			return err
		}
	}

	restorer := restorerOf(c, s, one, true)
	if err := restorer.Flush(ctx); err != nil || open == nil {
		return err
	}
	file, err := open()
	if err != nil {
		return err
	}
	defer file.Close()
	return restorer.Restore(ctx, file)
}

// beginServer records that a server gets the keys of a backup. It creates a missing server. An existing one must be empty, unless
// the same restore has started before, or its keys may be replaced. A drop then has the server.
func (k *keeper) beginServer(ctx context.Context, s state, name string, saved api.SavedServer, replace bool) error {
	one, err := s.servers.find(saved.Name)
	if err != nil {
		return k.createForRestore(ctx, s, name, saved)
	}
	if one.Restoring == name || replace {
		return nil
	}

	info, err := s.info(ctx, one.RedisServer, busyAttempts)
	if err != nil {
		return err
	}
	if err := checkEmpty(one.Name, name, info); err != nil {
		return err
	}
	return k.setRestoring(ctx, one, name)
}

// createForRestore creates a server as a backup describes it, and records that it gets the keys of that backup.
func (k *keeper) createForRestore(ctx context.Context, s state, backupName string, saved api.SavedServer) error {
	if tooFewMains(s.Deployment) { // a replica would stay next to its primary when the stack grows
		saved.Replicas = 0
	}
	saved.Replicas = min(saved.Replicas, s.mostReplicas()) // the stack may be smaller now
	req := api.RedisServerRequest{Name: saved.Name, Memory: saved.Memory, Replicas: &saved.Replicas, Durable: saved.Durable}
	req.Settings = saved.Settings
	if s.hasValkey() { // otherwise Redis gets its keys
		req.Engine = cmp.Or(saved.Engine, api.EngineRedis)
	}

	one := newServer(req, s.Time)
	if s.Deployment != nil && s.Deployment.Backups.Recovering != "" {
		if err := k.recoverPassword(ctx, &one); err != nil {
			return k.Unavailable(ctx, err)
		}
	}
	one.Port = saved.Port
	one.Restoring = backupName
	one.PerNode = saved.PerNode

	_, taken := s.servers.instance(saved.Instance)
	if saved.Instance != "" && !taken && s.Deployment != nil && s.Deployment.MrRedis > 0 {
		one.Instance = saved.Instance
		one.Open = true
	}

	return k.storeServer(ctx, s, &one, req, (*List).add)
}

// SavedPasswords returns the value of api.SecretSavedServers.
func (all List) SavedPasswords() string {
	passwords := map[string]string{}
	for _, one := range all.All {
		if !one.Deleted && !one.FromPage() {
			passwords[one.Name] = one.Password
		}
	}
	text, _ := json.Marshal(passwords) // it is plain data
	return string(text)
}

// recoverPassword gives a new server the password that it had in the lost stack, if that is known.
func (k *keeper) recoverPassword(ctx context.Context, one *server) error {
	text, err := k.Secret(ctx, api.SecretSavedServers)
	if errors.Is(err, kind.ErrNoSecret) {
		return nil
	} else if err != nil {
		return err
	}
	var passwords map[string]string
	err = json.Unmarshal([]byte(text), &passwords)
	if old := passwords[one.Name]; old != "" {
		one.Password = old
		one.Hash = api.HashOf(old)
	}
	return err
}

// checkEmpty refuses a server that has keys, or may have some. The restore of a whole backup only skips the former.
func checkEmpty(name, backup string, info redis.Fields) error {
	switch {
	case info.HasKeys():
		hint := fmt.Sprintf("`devctl backup restore %s --redis %s` replaces its keys after a question.", backup, name)
		return kind.Refuse(kind.ErrNotEmpty.Status, hint, "it is not empty")
	case !serves(info):
		return errNotServing
	}
	return nil
}

var errNotServing = &api.Error{
	Status: http.StatusConflict, Message: "it is loading its data or changing its primary", Hint: "Try again in a moment.",
}

// fillServer writes the keys of a file into a server, and ends its restore.
func (k *keeper) fillServer(ctx context.Context, name string, file io.Reader, replace bool) error {
	s, one, err := findServer(ctx, k.Controller, name)
	if err != nil {
		return err
	}
	if err := restorerOf(k.Controller, s, one, replace).Restore(ctx, file); err != nil {
		return err
	}
	return k.setRestoring(ctx, one, "")
}

// restorerOf returns a Restorer that follows the primary of a server.
func restorerOf(c kind.Controller, s state, one server, replace bool) *redis.Restorer {
	restorer := &redis.Restorer{Creds: sentinel.Manager(s.manager), Replace: replace, Restored: func(int) {}}
	restorer.Primary = func(ctx context.Context) (string, error) {
		s, now, err := findServer(ctx, c, one.Name)
		if err == nil && now.Hash != one.Hash {
			err = errors.New("another server has its name now")
		}
		if err != nil {
			return "", err
		}
		alone := len(s.copies(now.RedisServer)) < 2 && s.awaited() != "" // the nodes of its replicas are away
		restorer.Replicas = one.Replicas > 0 && !alone
		return s.primary(now.RedisServer)
	}
	return restorer
}

func (k *keeper) setRestoring(ctx context.Context, one server, name string) error {
	return k.changeServers(ctx, func(all *List) error {
		at := slices.IndexFunc(all.All, func(other server) bool { return other.Hash == one.Hash })
		if at < 0 {
			return noServer(one.Name)
		}
		all.All[at].Restoring = name
		return nil
	})
}
