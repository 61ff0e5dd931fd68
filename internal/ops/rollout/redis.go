package rollout

import "devctl/api"

// slotsMove reports whether the number of shards is changing.
func slotsMove(st api.Status) bool { return st.Redis.Resharding != nil }

// slotsMoved reports whether a change of the number of shards has got ahead between two statuses.
func slotsMoved(before, after api.Status) bool {
	was, is := before.Redis.Resharding, after.Redis.Resharding
	return was != nil && (is == nil && after.Redis.State == "ok" || is != nil && is.SlotsLeft < was.SlotsLeft)
}
