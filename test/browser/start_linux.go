package browser

import (
	"fmt"
	"os/exec"
	"runtime"
	"syscall"

	seccomp "github.com/elastic/go-seccomp-bpf"
)

// withoutNetlink refuses the sockets on which Linux reports changes of the machine's addresses.
var withoutNetlink = seccomp.Policy{
	DefaultAction: seccomp.ActionAllow,
	Syscalls: []seccomp.SyscallGroup{{
		Action: seccomp.ActionErrno,
		NamesWithCondtions: []seccomp.NameWithConditions{{Name: "socket", Conditions: seccomp.ArgumentConditions{
			{Argument: 0, Operation: seccomp.Equal, Value: syscall.AF_NETLINK},
			{Argument: 2, Operation: seccomp.Equal, Value: syscall.NETLINK_ROUTE},
		}}},
	}},
}

// start starts a Chromium that does not notice the networks and containers of other tests. It would end all its requests with
// ERR_NETWORK_CHANGED for each new address.
func start(cmd *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // only this thread and its child get the filter, and the thread ends with the goroutine
		if err := seccomp.LoadFilter(seccomp.Filter{NoNewPrivs: true, Policy: withoutNetlink}); err != nil {
			started <- fmt.Errorf("hide changes of the network: %w", err)
			return
		}
		started <- cmd.Start()
	}()
	return <-started
}
