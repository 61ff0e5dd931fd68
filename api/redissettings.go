package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The settings of a Redis server that users can change. They have Redis' own names.
const (
	RedisEviction = "maxmemory-policy"
	RedisEvents   = "notify-keyspace-events"
)

// Their defaults.
const (
	NoEviction = "noeviction"
	NoEvents   = "off" // Redis has the empty text for it
)

// RedisSettings are these settings. An empty field is not set.
type RedisSettings struct {
	Eviction string `json:"maxmemory-policy,omitempty"`
	Events   string `json:"notify-keyspace-events,omitempty"`
}

// Or fills the fields that are not set.
func (s RedisSettings) Or(other RedisSettings) RedisSettings {
	return RedisSettings{Eviction: cmp.Or(s.Eviction, other.Eviction), Events: cmp.Or(s.Events, other.Events)}
}

// Contradicts reports whether both have different values for a setting.
func (s RedisSettings) Contradicts(other RedisSettings) bool { return s.Or(other) != other.Or(s) }

// Set changes the setting with a name. An empty value means the default.
func (s *RedisSettings) Set(name, value string) error {
	switch name {
	case RedisEviction:
		s.Eviction = cmp.Or(strings.ToLower(value), NoEviction)
		return checkEviction(s.Eviction)
	case RedisEvents:
		s.Events = cmp.Or(value, NoEvents)
		return checkEvents(s.Events)
	}
	return fmt.Errorf("unknown setting %.80q, must be %s or %s", name, RedisEviction, RedisEvents)
}

// Check refuses values that Redis does not know. They become lines of its configuration.
func (s RedisSettings) Check() error { return cmp.Or(checkEviction(s.Eviction), checkEvents(s.Events)) }

var evictionPolicies = []string{
	NoEviction, "allkeys-lru", "allkeys-lfu", "allkeys-random",
	"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
}

func checkEviction(policy string) error {
	if policy == "" || slices.Contains(evictionPolicies, policy) {
		return nil
	}
	return fmt.Errorf("%s is %.80q, must be one of %s", RedisEviction, policy, strings.Join(evictionPolicies, ", "))
}

// checkEvents also refuses values with which Redis would send nothing.
func checkEvents(letters string) error {
	const channels, classes = "KE", "Ag$lshzxetmdn"
	known := strings.Trim(letters, channels+classes) == ""
	valid := known && strings.ContainsAny(letters, channels) && strings.ContainsAny(letters, classes)
	if letters == "" || letters == NoEvents || valid {
		return nil
	}
	return fmt.Errorf("%s is %.80q, must be K or E with some of the letters %s, for example Ex",
		RedisEvents, letters, classes)
}

// Effective returns all settings with which the server runs.
func (s RedisServer) Effective() RedisSettings {
	return s.ServiceSettings.Or(s.Settings).Or(RedisSettings{Eviction: NoEviction, Events: NoEvents})
}
