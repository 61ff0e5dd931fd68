package backups

import (
	"context"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// earlierKey contains the backups before the last one, the latest first. Main nodes may not list the place of the backups.
const earlierKey kind.Key[[]api.Backup] = api.KeyRoot + "earlier-backups"

// maxListed limits the list for stacks that keep very many backups.
const maxListed = 100

// listed returns the last backup and earlier ones, as many as the stack or a new bucket keeps.
func (s state) listed(earlier []api.Backup) []api.Backup {
	last := s.backups.Last
	if last == nil || s.Deployment == nil {
		return []api.Backup{}
	}
	all := append([]api.Backup{*last}, slices.DeleteFunc(earlier, func(b api.Backup) bool { return b.Name == last.Name })...)
	if s.Deployment.Backups.Folder == "" {
		oldest := backup.Name(s.backups.PrunedBefore) // names sort by time
		all = slices.DeleteFunc(all, func(b api.Backup) bool { return b.Name < oldest && b.Name != last.Name })
		return all[:min(len(all), max(1, s.Deployment.Backups.Keep), maxListed)]
	}

	expired := last.Time.AddDate(0, 0, -backup.BucketDays)
	all = slices.DeleteFunc(all, func(b api.Backup) bool { return b.Time.Before(expired) })
	return all[:min(len(all), maxListed)]
}

// rememberLast adds the last backup to the earlier ones, before another one takes its place.
func (l *leader) rememberLast(ctx context.Context, s state) error {
	return earlierKey.Change(ctx, l.Store, func(earlier *[]api.Backup) { *earlier = s.listed(*earlier) })
}

// getList lists the latest backups that the controllers have taken.
func (k keeper) getList(w http.ResponseWriter, r *http.Request, now kind.State) error {
	s := k.sources.stateOf(now)
	earlier, err := read(r.Context(), k.Controller, earlierKey)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	verified, err := read(r.Context(), k.Controller, verifiedKey)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}

	all := s.listed(earlier)
	for i, b := range all {
		all[i].Verification = verified[b.Name]
	}
	return httpbody.OK(w, all)
}

// read returns the value of a key that is not in the state.
func read[T any](ctx context.Context, c kind.Controller, key kind.Key[T]) (T, error) {
	values := kind.Values{}
	stored, err := c.List(ctx, key.String())
	if err == nil {
		err = key.Decode(values, stored[""])
	}
	return key.In(values), err
}
