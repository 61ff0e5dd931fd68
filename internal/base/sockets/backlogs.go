package sockets

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Backlogs returns how many connections wait at the IPv4 listeners in the network of a process, by port. It only
// reads the listeners, which come first, so it stays cheap on a node with many connections.
func Backlogs(process string) (map[int]int, error) {
	table, err := os.Open(process + "/net/tcp")
	if err != nil {
		return nil, fmt.Errorf("list the listeners of %s: %w", process, err)
	}
	defer table.Close()
	waiting := map[int]int{}
	lines := bufio.NewScanner(table)
	lines.Scan() // the header
	for lines.Scan() {
		fields := strings.Fields(lines.Text()) // number, local address:port, remote address:port, state, sent:received
		if len(fields) < 5 || State(lastHex(fields[3])) != Listening {
			break
		}
		waiting[lastHex(fields[1])] += lastHex(fields[4])
	}
	return waiting, lines.Err()
}

// lastHex returns the hexadecimal number after the last colon, or 0.
func lastHex(field string) int {
	number, _ := strconv.ParseUint(field[strings.LastIndex(field, ":")+1:], 16, 31)
	return int(number)
}
