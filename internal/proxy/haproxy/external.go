package haproxy

import (
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"devctl/api"
)

// External is a load balancer in front of the servers. The zero value means that there is none.
type External struct {
	// Ranges have its addresses. Their connections to the front must start with a header of the PROXY protocol.
	Ranges []string
}

// HealthPort is where the load balancer asks whether a server takes visitors.
const HealthPort = 7030

// ProbePath is where the front says how a request has arrived. See Arrival. At the HealthPort, it does not count as a check.
const ProbePath = "/.well-known/devctl-balancer"

// The state of the health port is in maps next to the master's socket. So it survives a reload, but no reboot.
const (
	servingMap = "serving.map" // has the name of the server, once that can serve
	cutOffMap  = "cutoff.map"  // has 1 while the server reaches no other
	leavingMap = "leaving.map" // exists while the proxy is about to stop
)

func stateFile(sock, name string) string { return path.Join(path.Dir(sock), name) }

// serverIn returns an expression for the server's name in a map, whose file need not exist.
func serverIn(name string) string {
	return "str(server),map(opt@" + stateFile(api.ServicesProxySocket, name) + ")"
}

// Variables with the last time that the load balancer has checked the health, and sent a visitor.
const (
	checkedVariable = "proc.balancer_checked"
	visitedVariable = "proc.balancer_visited"
)

// connectionRules returns the front's rules for new connections. Other clients cannot claim an address.
func (e External) connectionRules() string {
	if len(e.Ranges) == 0 {
		return ""
	}
	var b strings.Builder
	for _, cidr := range e.Ranges {
		b.WriteString("    acl from_balancer src " + cidr + "\n")
	}
	b.WriteString("    tcp-request connection set-var(" + visitedVariable + ") date if from_balancer\n")
	b.WriteString("    tcp-request connection expect-proxy layer4 if from_balancer\n")
	return b.String()
}

// probeRule returns the front's rule for the ProbePath.
func (e External) probeRule() string {
	if len(e.Ranges) == 0 {
		return ""
	}
	fields := []string{
		"server=%[" + serverIn(servingMap) + "]",
		"cutoff=%[" + serverIn(cutOffMap) + "]",
		"client=%[src]",
		"proxied=%[fc_rcvd_proxy]",
		"tls=%[ssl_fc]",
		"forwarded=%[req.hdr_cnt(x-forwarded-for)]",
		"now=%[date]",
		"checked=%[var(" + checkedVariable + ")]",
	}
	const rule = "    http-request return status 200 content-type text/plain hdr Cache-Control no-store lf-string %q if { path %s }\n"
	return fmt.Sprintf(rule, strings.Join(fields, "&"), ProbePath)
}

// Arrival is how a request has reached the front.
type Arrival struct {
	Server    string // "" until it can serve
	CutOff    bool   // it reaches no other server
	Client    string // the address that services get
	Proxied   bool   // with the PROXY protocol
	Encrypted bool
	Forwarded bool // it has an X-Forwarded-For
	Checked   bool // the load balancer asks this server's health port
}

// ChecksWithin is longer than the pauses between the checks of load balancers.
const ChecksWithin = time.Minute

// ParseArrival reads an answer from the ProbePath. It reports whether the answer is from a front.
func ParseArrival(body string) (Arrival, bool) {
	fields, err := url.ParseQuery(body)
	now, _ := strconv.ParseInt(fields.Get("now"), 10, 64)
	checked, _ := strconv.ParseInt(fields.Get("checked"), 10, 64) // it has no value before the first check
	return Arrival{
		Server:    strings.TrimPrefix(fields.Get("server"), "-"),
		CutOff:    fields.Get("cutoff") == "1",
		Client:    fields.Get("client"),
		Proxied:   fields.Get("proxied") == "1",
		Encrypted: fields.Get("tls") == "1",
		Forwarded: fields.Get("forwarded") != "0",
		Checked:   time.Unix(now, 0).Sub(time.Unix(checked, 0)) <= ChecksWithin,
	}, err == nil && fields.Has("proxied")
}

// sections returns the health port. Only some load balancers start their checks with a PROXY header, so the first bytes
// choose one of two ways to the answer.
func (e External) sections() string {
	if len(e.Ranges) == 0 {
		return ""
	}
	return fmt.Sprintf(`
frontend _health
    bind :%[2]d
    tcp-request inspect-delay 5s
    tcp-request content accept if { req.len ge 5 }
    use_backend _health.proxied if { req.payload(0,5) -m str PROXY } || { req.payload(0,4) -m bin 0d0a0d0a }
    default_backend _health.plain

backend _health.proxied
    server self %[3]sproxied

backend _health.plain
    server self %[3]splain

frontend _health.answer
    bind %[3]sproxied accept-proxy
    bind %[3]splain
    mode http
    http-request set-var(%[4]s) date unless { path %[1]s }
    http-after-response set-header Connection close
    http-request return status 503 content-type text/plain string "This server stops.\n" if { %[5]s -m found }
    http-request return status 503 content-type text/plain string "This server reaches no other.\n" if { %[7]s -m found } !{ %[6]s -m found }
    http-request return status 503 content-type text/plain string "This server starts.\n" unless { %[6]s -m found }
    http-request return status 200 content-type text/plain string "This server takes visitors.\n"
`, ProbePath, HealthPort, VersionSockets+"health-", checkedVariable, serverIn(leavingMap), serverIn(servingMap),
		serverIn(cutOffMap))
}
