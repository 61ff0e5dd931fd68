package haproxy

import "regexp"

// requestLog are the settings of the front for its log. A line has no query, because that may contain tokens. Only
// backends raise a request to the level notice, so scanners that reach no site leave no lines.
const requestLog = `    log stdout format raw daemon notice
    log-format "request %[var(txn.host)] %ST %HM %HPO %Ta ms from %ci"
`

// logRules returns the rules of a backend that choose the requests for the log. A request without an answer from the
// service never reaches the second one.
func (s Site) logRules() string {
	const all = "    http-request set-log-level notice\n"
	if s.Front.LogRequests {
		return all
	}
	return all + "    http-response set-log-level silent if { status lt 500 }\n"
}

// requestLine matches a request in the proxy's journal.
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
