// Package arch names the types of processors that nodes can have, as Go, Docker and Debian do.
package arch

import "fmt"

// The architectures.
const (
	AMD64 = "amd64"
	ARM64 = "arm64"
)

// All returns the architectures.
func All() []string { return []string{AMD64, ARM64} }

// Parse returns the architecture with this name, or with this output of `uname -m`. It returns "" for all others.
func Parse(name string) string {
	switch name {
	case AMD64, "x86_64":
		return AMD64
	case ARM64, "aarch64":
		return ARM64
	}
	return ""
}

// Error means that something is not available for the processors of a stack's nodes. Its text has the way out.
type Error struct{ Text string }

func (e *Error) Error() string { return e.Text }

// Errorf returns an *Error.
func Errorf(format string, args ...any) error { return &Error{fmt.Sprintf(format, args...)} }

// Machine returns the name that `uname -m` and Fedora have for an architecture. Empty means AMD64.
func Machine(architecture string) string {
	if architecture == ARM64 {
		return "aarch64"
	}
	return "x86_64"
}
