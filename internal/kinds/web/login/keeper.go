package login

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/sso"
)

// Key contains the sessions, with the provider's tokens.
const Key kind.Key[sso.Sessions] = api.KeyRoot + "login"

// keeper is a controller as a sso.Stack.
type keeper struct{ c kind.Controller }

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c}
	return kind.Keeper{
		Key: Key, Secrets: []string{sso.SecretKey, sso.SecretSessions, api.SecretLoginClient}, Wakes: true, Pass: pass, Work: recheck,
		SecurePages: map[int]http.Handler{api.LoginPort: sso.Handler(k, c.Log)},
		Visitor: func(r *http.Request) (kind.Visitor, error) {
			name, role, err := ConsoleUser(r.Context(), c, r)
			return kind.Visitor{Name: name, Role: role, Logout: sso.LogoutPath}, err
		},
		Routes: []kind.Route{
			{Method: http.MethodPost, Path: api.PathLoginLink, Role: api.Viewer, Changes: kind.NoData, Handle: k.postLink},
			{Method: http.MethodPost, Path: api.PathLogout, Role: api.Admin, Changes: kind.NoData, Handle: k.postLogout},
		},
	}
}

func (k keeper) Look(ctx context.Context) (sso.View, error) {
	s, err := k.c.Look(ctx)
	if err != nil || !Used(s.Deployment) {
		return sso.View{}, err
	}
	return viewOf(s)
}

// viewOf returns the login of a stack that uses one.
func viewOf(s kind.State) (sso.View, error) {
	v := sso.View{Site: SiteOf(*s.Deployment), Key: sso.Key(s.Secrets[sso.SecretKey]), Sessions: Key.In(s.Values), Now: s.Time}
	if v.Key == "" {
		return sso.View{}, errors.New("the leader has not created the key for cookies yet")
	}
	v.Provider.ClientSecret = s.Secrets[api.SecretLoginClient]
	return v, nil
}

func (k keeper) Change(ctx context.Context, change func(*sso.Sessions) error) error {
	return Key.Update(ctx, k.c.Store, change)
}

// pass ends the sessions that must end, and tells the workers which ones are left.
func pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	if !Used(s.Deployment) && s.Secrets[sso.SecretKey] == "" {
		return nil, nil
	}
	if s.Secrets[sso.SecretKey] == "" {
		if err := l.CreateSecret(ctx, sso.SecretKey); err != nil {
			return nil, err
		}
	}
	failed := tidy(ctx, l, s)
	valid := strings.Join(Key.In(s.Values).Valid(), "\n")
	if valid == s.Secrets[sso.SecretSessions] {
		return nil, failed
	}
	return nil, errors.Join(failed, setSecret(ctx, l.Store, sso.SecretSessions, valid))
}

// tidy stores what Sessions.Tidy changes, and sets it in s.
func tidy(ctx context.Context, l kind.Leader, s kind.State) error {
	site, seen := SiteOf(*s.Deployment), Key.In(s.Values)
	users, err := l.Users(ctx)
	if err != nil {
		return err
	}
	if _, changed := seen.Tidy(site, users, s.Time); !changed {
		return nil
	}
	var ended []sso.Session
	err = Key.Update(ctx, l.Store, func(all *sso.Sessions) (err error) {
		if users, err = l.Users(ctx); err == nil { // a new session may be of a new user
			ended, _ = all.Tidy(site, users, s.Time)
			seen = *all
		}
		return err
	})
	if err == nil {
		Key.Set(s.Values, seen)
		for _, one := range ended {
			logEnded(l, one.Name, "it has expired, or its access has ended")
		}
	}
	return err
}

func logEnded(l kind.Leader, user, reason string) {
	l.Log.Info("a session has ended", "user", user, "reason", reason)
}

func setSecret(ctx context.Context, store kind.Store, name, value string) error {
	return store.Put(ctx, api.SecretsPrefix+name, []byte(value))
}

// recheck asks the provider about all sessions, until ctx ends.
func recheck(ctx context.Context, l kind.Leader) error {
	k, advanced := keeper{l.Controller}, false
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, sso.RecheckPause) {
		v, err := k.Look(ctx)
		if err == nil && len(v.Guards) > 0 && !advanced { // etcd may have been restored
			err = Key.Change(ctx, l.Store, func(all *sso.Sessions) { all.Advance(v.Now) })
			advanced = err == nil
		}
		ended, failed := sso.Recheck(ctx, k)
		if failed == nil {
			for _, one := range ended {
				logEnded(l, one.User, one.Reason)
			}
		}
		if err = errors.Join(err, failed); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot check the sessions of the login, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}
