package program

import (
	"fmt"
	"os"
	"sync/atomic"
)

// networks counts the calls of Loopback.
var networks atomic.Int32

// Loopback returns a new network of the loopback: its first three numbers. Ports are fixed, so tests that run at the same time need
// different networks, also in different processes.
func Loopback() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d", 100+pid%100, (pid/100*32+int(networks.Add(1)))%256)
}
