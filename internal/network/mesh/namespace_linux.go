package mesh

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inNamespace runs f in a network namespace. The sockets and the processes that f creates stay there.
func inNamespace(path string, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		own, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			done <- err
			return
		}
		defer own.Close()
		other, err := os.Open(path)
		if err == nil {
			defer other.Close()
			err = unix.Setns(int(other.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			err = f()
		}
		if unix.Setns(int(own.Fd()), unix.CLONE_NEWNET) == nil { // otherwise the thread ends
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}
