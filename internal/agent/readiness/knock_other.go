//go:build !linux

package readiness

// Knock implements Ports. Nodes only run Linux.
func (Machine) Knock(int) Answer { return Silent }
