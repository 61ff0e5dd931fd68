package haproxy

import (
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
)

// HasSites reports whether a configuration from ServicesFiles has sites.
func HasSites(config string) bool { return strings.Contains(config, "\nbackend _front.") }

// Unreached returns the addresses (host:port) of the instances of sites from which the checks get no answer. One that
// refuses connections has answered. sock is the socket of the master process of the HAProxy in front of the services.
func Unreached(ctx context.Context, sock string) ([]string, error) {
	text, err := ask(ctx, sock, "@1 show stat -1 4 -1 no-maint;quit")
	if err != nil {
		return nil, err
	}
	return parseUnreached(text)
}

func parseUnreached(text string) (addresses []string, err error) {
	table := csv.NewReader(strings.NewReader(text))
	table.FieldsPerRecord, table.LazyQuotes = -1, true
	rows, err := table.ReadAll()
	if err != nil || len(rows) == 0 || rows[0][0] != "# pxname" {
		return nil, fmt.Errorf("ask HAProxy for its checks: unexpected answer %.100q", text)
	}
	for _, row := range rows[1:] {
		field := func(column string) string {
			if at := slices.Index(rows[0], column); at >= 0 && at < len(row) {
				return row[at]
			}
			return ""
		}
		check := field("check_status") // it starts with an asterisk during the next check
		failed := strings.HasSuffix(check, "L4CON") && !strings.Contains(field("last_chk"), "refused")
		silent := strings.HasSuffix(check, "L4TOUT")
		if strings.HasPrefix(row[0], "_front.") && strings.HasPrefix(field("status"), "DOWN") && (failed || silent) {
			addresses = append(addresses, field("addr"))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), nil
}
