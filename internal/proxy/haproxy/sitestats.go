package haproxy

import (
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/internal/base/lists"
)

// SiteStats is what a proxy knows about the sites. Its counters start at its last reload.
type SiteStats struct {
	Servers []SiteServer
	// OwnErrors counts by service the answers with a status of 5xx that the proxy has sent in place of an instance.
	// It also has the Failures of deleted servers.
	OwnErrors map[string]int
}

// SiteServer is a server of a site, in one of its backends.
type SiteServer struct {
	Name    string // with its backend
	Service string
	Address string // host:port
	Checked bool   // the proxy checks it, and has not removed it
	Down    bool
	// Silent means that it is down because its check gets no answer. One that refuses connections has answered.
	Silent   bool
	Downs    int // how often it has gone down
	Answers  int
	Failures int // answers with a status of 5xx
}

// AskSiteStats asks the HAProxy in front of the services. sock is the socket of its master process.
func AskSiteStats(ctx context.Context, sock string) (SiteStats, error) {
	rows, err := askStats(ctx, sock, "-1 6 -1") // backends and servers
	if err != nil {
		return SiteStats{}, err
	}
	return siteStats(rows), nil
}

// askStats returns the rows of the newest process that match the arguments of "show stat".
func askStats(ctx context.Context, sock, arguments string) ([]statRow, error) {
	text, err := ask(ctx, sock, "@1 show stat "+arguments+";quit")
	if err != nil {
		return nil, err
	}
	return parseStats(text)
}

func parseStats(text string) ([]statRow, error) {
	table := csv.NewReader(strings.NewReader(text))
	table.FieldsPerRecord = -1
	table.LazyQuotes = true
	rows, err := table.ReadAll()
	if err != nil || len(rows) == 0 || rows[0][0] != "# pxname" {
		return nil, fmt.Errorf("ask HAProxy for its servers: unexpected answer %.100q", text)
	}
	return lists.Map(rows[1:], func(fields []string) statRow { return statRow{rows[0], fields} }), nil
}

func siteStats(rows []statRow) SiteStats {
	stats := SiteStats{OwnErrors: map[string]int{}}
	for _, row := range rows {
		switch {
		case !strings.HasPrefix(row.fields[0], "_front."):
		case row.text("svname") == "BACKEND": // it also counts the answers of its servers
			stats.OwnErrors[row.service()] += row.sum("hrsp_5xx")
		default:
			stats.OwnErrors[row.service()] -= row.sum("hrsp_5xx")
			stats.Servers = append(stats.Servers, row.siteServer())
		}
	}
	return stats
}

// statRow is a row of "show stat".
type statRow struct{ columns, fields []string }

func (r statRow) text(column string) string {
	if at := slices.Index(r.columns, column); at >= 0 && at < len(r.fields) {
		return r.fields[at]
	}
	return ""
}

func (r statRow) sum(columns ...string) (sum int) {
	for _, column := range columns {
		number, _ := strconv.Atoi(r.text(column)) // it is empty where it does not apply
		sum += number
	}
	return sum
}

// service returns the second part of the name of a site's backend.
func (r statRow) service() string { return strings.Split(r.fields[0], ".")[1] }

func (r statRow) siteServer() SiteServer {
	check := r.text("check_status") // it starts with an asterisk during the next check
	unreachable := strings.HasSuffix(check, "L4CON") && !strings.Contains(r.text("last_chk"), "refused")
	down := strings.HasPrefix(r.text("status"), "DOWN")
	return SiteServer{
		Name:     r.fields[0] + "/" + r.text("svname"),
		Service:  r.service(),
		Address:  r.text("addr"),
		Checked:  r.text("status") != "no check" && r.text("status") != "MAINT",
		Down:     down,
		Silent:   down && (unreachable || strings.HasSuffix(check, "L4TOUT")),
		Downs:    r.sum("chkdown"),
		Answers:  r.sum("hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx"),
		Failures: r.sum("hrsp_5xx"),
	}
}

// Unreached returns the sorted addresses of the silent servers.
func (stats SiteStats) Unreached() (addresses []string) {
	for _, s := range stats.Servers {
		if s.Silent {
			addresses = append(addresses, s.Address)
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
