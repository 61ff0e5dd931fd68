package kind

// Snapshot is a snapshot of etcd that is about to be restored.
type Snapshot interface {
	// Value returns the value of a key, or nil.
	Value(key string) ([]byte, error)
	// Replace removes all keys that match a regular expression, and adds the given ones.
	Replace(pattern string, with map[string]string) error
}
