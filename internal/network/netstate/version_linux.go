package netstate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// RulesVersion returns a number that changes with every change of a rule. It starts no program.
func RulesVersion() (uint64, error) {
	if names, _ := os.ReadFile("/proc/net/ip_tables_names"); len(names) > 0 {
		return uint64(time.Now().Unix() / 6), nil // iptables-legacy is in use, and has no such number
	}
	generation, err := askGeneration()
	if err != nil {
		return 0, fmt.Errorf("ask for the generation of nftables: %w", err)
	}
	return uint64(generation), nil
}

func askGeneration() (uint32, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return 0, err
	}
	defer unix.Close(socket)
	const headers = unix.SizeofNlMsghdr + 4 // netlink's and netfilter's
	request := make([]byte, headers)
	binary.NativeEndian.PutUint32(request, headers)
	binary.NativeEndian.PutUint16(request[4:], unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETGEN)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST)
	if err := unix.Sendto(socket, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return 0, err
	}
	answer := make([]byte, 256)
	if _, _, err := unix.Recvfrom(socket, answer, unix.MSG_DONTWAIT); err != nil { // the kernel answers during the send
		return 0, err
	}
	if binary.NativeEndian.Uint16(answer[4:]) != unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_NEWGEN {
		return 0, errors.New("the kernel refuses")
	}
	return binary.BigEndian.Uint32(answer[headers+unix.SizeofNlAttr:]), nil // the first attribute
}

// RoutesVersion returns a number that changes with every change of a route. It starts no program.
func RoutesVersion() (uint64, error) {
	dump, err := syscall.NetlinkRIB(unix.RTM_GETROUTE, unix.AF_INET)
	if err != nil {
		return 0, fmt.Errorf("ask for the routes: %w", err)
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return 0, fmt.Errorf("read the routes: %w", err)
	}
	sum := fnv.New64a()
	for _, m := range messages {
		// The kernel also lists what it has learnt about single peers, which changes all the time.
		if m.Header.Type == unix.RTM_NEWROUTE && binary.NativeEndian.Uint32(m.Data[8:])&unix.RTM_F_CLONED == 0 {
			_, _ = sum.Write(m.Data)
		}
	}
	return sum.Sum64(), nil
}

// isolate gives a command an empty network.
func isolate(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET}
	return nil
}
