package redis

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Fields are the values of INFO or of a configuration, by name.
type Fields map[string]string

// Number returns the value of a field, or 0 if it is missing or not a number.
func (f Fields) Number(name string) int64 {
	n, _ := strconv.ParseInt(f[name], 10, 64)
	return n
}

// HasKeys reports whether any database has keys, according to INFO.
func (f Fields) HasKeys() bool { return f.Keys() > 0 }

// Keys returns the number of keys in all databases, according to INFO.
func (f Fields) Keys() (total int64) {
	for name, value := range f {
		var keys int64
		if _, err := fmt.Sscanf(value, "keys=%d", &keys); err == nil && strings.HasPrefix(name, "db") {
			total += keys
		}
	}
	return total
}

// ParseInfo reads the answer to INFO or CLUSTER INFO: key:value lines between comments.
func ParseInfo(text string) Fields {
	out := Fields{}
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok && !strings.HasPrefix(key, "#") {
			out[key] = value
		}
	}
	return out
}

// Info returns what a server says about itself, by field.
func Info(ctx context.Context, address string, creds Credentials) (Fields, error) {
	replies, err := Once(ctx, address, creds, Command{"INFO"})
	if err != nil {
		return nil, fmt.Errorf("ask Redis at %s about itself: %w", address, err)
	}
	return ParseInfo(replies[0]), nil
}
