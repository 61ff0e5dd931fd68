package haproxy

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Connections returns how many connections of clients a Proxy has, and how many it accepts. sock is the socket of its
// master process, which also answers at the limit.
func Connections(ctx context.Context, sock string) (open, limit int, err error) {
	text, err := ask(ctx, sock, "@1 show info;quit")
	if err != nil {
		return 0, 0, fmt.Errorf("count the proxy's connections: %w", err)
	}

	numbers := map[string]int{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		numbers[name], _ = strconv.Atoi(value) // other fields are texts
	}
	if numbers["Maxconn"] == 0 {
		return 0, 0, fmt.Errorf("count the proxy's connections: unexpected answer %.80q", text)
	}
	return numbers["CurrConns"], numbers["Maxconn"], nil
}
