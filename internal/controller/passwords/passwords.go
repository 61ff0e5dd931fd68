// Package passwords decides how a password is replaced while clients use it.
package passwords

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
)

// replacement is how a password changes while clients use it. A new password is valid on all copies of the data before
// anything uses it. The others end some time later.
type replacement struct {
	Next  string        `json:"next,omitempty"`  // the new password, until it is valid on all copies of the data
	Valid []string      `json:"valid,omitempty"` // SHA-256 of each valid password
	Keep  time.Duration `json:"keep"`            // how long the others stay valid after that
	Until time.Time     `json:"until,omitzero"`  // when they end; unknown while there is a next one
	// Ends is when those of the valid ones end that an earlier change has replaced. Later changes must not keep them alive.
	Ends map[string]time.Time `json:"ends,omitempty"`
}

// endsAfter returns Ends for the next change, from one password to another.
func (r replacement) endsAfter(old, wanted string) map[string]time.Time {
	ends := map[string]time.Time{}
	for _, hash := range r.Valid {
		if end := cmp.Or(r.Ends[hash], r.Until); !end.IsZero() && hash != api.HashOf(old) && hash != api.HashOf(wanted) {
			ends[hash] = end
		}
	}
	return ends
}

// expire removes the passwords whose time in Ends is over. If they may still be needed, it gives them a little more time.
func (r replacement) expire(now time.Time, needed bool) replacement {
	r.Valid = slices.Clone(r.Valid)
	r.Ends = maps.Clone(r.Ends)
	for hash, end := range r.Ends {
		switch {
		case now.Before(end):
		case needed:
			r.Ends[hash] = now.Add(ownGrace)
		default:
			r.Valid = slices.DeleteFunc(r.Valid, func(valid string) bool { return valid == hash })
			delete(r.Ends, hash)
		}
	}
	return r
}

// Changes are those that are being replaced, by secret.
type Changes map[string]replacement

// ownGrace is how long the other passwords of the stack's own users stay valid at least. Nodes read new ones twice a minute.
const ownGrace = 2 * time.Minute

// Replace returns what to write to etcd instead of want, so that no password ends before its successor is in use. Both maps are by
// key. now has the current values.
func Replace(now, want map[string]string, keep time.Duration, at time.Time) (map[string]string, error) {
	all := Changes{}
	if text := now[discovery.PasswordsKey]; text != "" {
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			return nil, fmt.Errorf("decode %s: %w", discovery.PasswordsKey, err)
		}
	}

	want = maps.Clone(want)
	changed := false
	for name, rule := range kinds.Passwords() {
		key := discovery.SecretKey(name)
		old := now[key]
		wanted := want[key]
		one := all[name]

		switch {
		case old == "" || wanted == "" || wanted == old && one.Next == "":
			continue // it is new, or stays
		case rule.Former != "":
			want[discovery.SecretKey(rule.Former)] = old
			one = replacement{Until: at.Add(keep)}
		case wanted != one.Next:
			for _, password := range []string{old, wanted} {
				if hash := api.HashOf(password); !slices.Contains(one.Valid, hash) {
					one.Valid = append(one.Valid, hash)
				}
			}
			one = replacement{Next: wanted, Valid: one.Valid, Keep: keep, Ends: one.endsAfter(old, wanted)}
			if rule.Nodes {
				one.Keep = max(keep, ownGrace)
			}
			fallthrough
		default:
			delete(want, key) // until the copies accept it
		}
		all[name] = one
		changed = true
	}

	if changed {
		text, err := json.Marshal(all)
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", discovery.PasswordsKey, err)
		}
		want[discovery.PasswordsKey] = string(text)
	}
	return want, nil
}

// Valid returns the hashes of all valid passwords that are being replaced.
func (all Changes) Valid() map[string][]string {
	out := map[string][]string{}
	for name, one := range all {
		if len(one.Valid) > 0 {
			out[name] = one.Valid
		}
	}
	return out
}

// Waiting reports whether a new password is not in use yet.
func (all Changes) Waiting() bool {
	for _, one := range all {
		if one.Next != "" {
			return true
		}
	}
	return false
}

// Step does what is possible now. It returns the passwords that are left to replace, new values of secrets, and what to tell users.
//
// accepted is set if all copies of the data accept the new passwords. deaf is set if a load balancer may not have
// its new files.
func (all Changes) Step(now time.Time, accepted, deaf bool) (left Changes, secrets map[string]string, news []string) {
	left, secrets = maps.Clone(all), map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		one, rule := all[name], kinds.Passwords()[name]
		one = one.expire(now, rule.Balancers && deaf)
		left[name] = one
		switch {
		case one.Next != "" && accepted:
			secrets[name] = one.Next
			one.Next, one.Until = "", now.Add(one.Keep)
			left[name] = one
			news = append(news, fmt.Sprintf("the new password %s is in use, and the old one ends at %s", name, one.Until.UTC().Format(time.DateTime+" UTC")))
		case one.Next != "" || now.Before(one.Until):
		case rule.Balancers && deaf:
			one.Until = now.Add(ownGrace)
			left[name] = one
		default:
			if rule.Former != "" {
				secrets[rule.Former] = rand.Text()
			}
			delete(left, name)
			news = append(news, fmt.Sprintf("the old password %s has ended", name))
		}
	}
	return left, secrets, news
}
