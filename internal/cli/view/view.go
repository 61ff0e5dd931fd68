// Package view has the words and tables that several groups of commands print.
package view

import (
	"cmp"
	"net"
	"strconv"
	"strings"
	"time"

	"devctl/internal/ops"
)

// Age formats a duration to the second, or to the minute if it is an hour or more: 42s, 5m, 2h5m.
func Age(d time.Duration) string {
	unit := time.Second
	if d >= time.Hour {
		unit = time.Minute
	}
	text := d.Round(unit).String()
	if minutes, whole := strings.CutSuffix(text, "m0s"); whole {
		return minutes + "m"
	}
	return text
}

// LongAge is Age for what may have lasted for weeks: 2h5m, 12d.
func LongAge(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return strconv.Itoa(int(d/day)) + "d"
	}
	return Age(max(0, d))
}

func KeyCount(n int64) string { return ops.Count(int(n), "key", "keys") }

func OrNone(s string) string { return cmp.Or(s, "none") }

// Masked replaces secrets unless they are requested.
const Masked = "********"

// JoinPort returns host:port, or only the host if the port is 0.
func JoinPort(host string, port int) string {
	if port == 0 {
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
