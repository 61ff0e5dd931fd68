package haproxy

import (
	_ "embed"
	"regexp"

	"devctl/api"
)

// requestLog are the settings of the front for its log. A line has no query, because that may contain tokens.
//
// A request is slow if its answer starts late, so the length of a stream or a download does not count. Neither does the
// first event of a stream, before which many servers send no headers. The rules also see HAProxy's own answers,
// such as that to a client which has given up.
//
// For each host, gpc0 counts the lines and gpc1 the requests that are left out. Lua cannot count them: these rules may
// run inside an action that answers, and a second call of Lua then crashes HAProxy.
const requestLog = `    log stdout format raw daemon notice
    log-format "request %[var(txn.host)] %ST %HM %HPO %Ta ms from %ci"
    stick-table type string len 255 size 10k store gpc0,gpc0_rate(10s),gpc1
    acl is_timed var(txn.begun) -m found
    acl is_late date(0,ms),sub(txn.begun) ge 1000
    acl is_stream status lt 200
    acl is_stream res.hdr(content-type) -i -m beg text/event-stream
    http-after-response set-var(txn.lines) sc1_gpc0_rate if is_timed { status ge 500 } || is_timed is_late !is_stream
    http-after-response set-log-level notice if { var(txn.lines) -m int lt 20 }
    http-after-response sc-inc-gpc0(1) if { var(txn.lines) -m int lt 20 }
    http-after-response sc-inc-gpc1(1) if { var(txn.lines) -m int ge 20 }
`

// logRules returns the rules of a backend that choose the requests for the log. Scanners that reach no site leave no lines.
func (s Site) logRules() string {
	if s.Front.LogRequests {
		return "    http-request set-log-level notice\n"
	}

	// All names of a wildcard count as one host, because visitors choose them.
	return `    http-request set-log-level silent
    http-request set-var(txn.begun) date(0,ms)
    http-request track-sc1 var(txn.wildcard) table _front
    http-request track-sc1 var(txn.host) table _front
`
}

//go:embed requests.lua
var requestsText string

var requestsScript = api.File{Path: ServicesProxy.file("requests.lua"), Mode: 0o444, Content: requestsText}

// requestLine matches a request in the proxy's journal, or the number of those that are left out. The console reads them too.
var requestLine = regexp.MustCompile(`^(\S+) \S+ \S+: request (\S+) (.*\n?)$`)

// ParseRequest returns the host of a request in the proxy's journal, and the line with only its time and the request.
// The host is empty for other lines.
func ParseRequest(line string) (host, short string) {
	found := requestLine.FindStringSubmatch(line)
	if found == nil {
		return "", ""
	}
	return found[2], found[1] + " " + found[2] + " " + found[3]
}
