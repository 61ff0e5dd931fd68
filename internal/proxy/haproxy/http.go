package haproxy

import (
	"fmt"
	"slices"
	"strings"
)

// Limits of a request and of an answer. They are above the defaults of nginx, Node.js and Tomcat.
const (
	maxHeaderBytes = 64 << 10 // with the URL
	maxHeaders     = 1000
	maxStreams     = 1000 // of one HTTP/2 connection
)

// usualCase are headers that simple programs only find in this spelling. HAProxy sends other names in lower case.
var usualCase = []string{
	"Accept", "Authorization", "Connection", "Content-Disposition", "Content-Encoding", "Content-Length", "Content-Type", "Cookie", "ETag",
	"Host", "Location", "SOAPAction", "Sec-WebSocket-Accept", "Sec-WebSocket-Key", "Sec-WebSocket-Protocol", "Sec-WebSocket-Version",
	"Set-Cookie", "Transfer-Encoding", "Upgrade", "User-Agent", "WWW-Authenticate", "X-Forwarded-For", "X-Forwarded-Proto",
	"X-Real-IP",
}

// bufferReserve is the free space in a full buffer. HAProxy's compressor can enlarge data by 2.3%, and does not check
// that there is room. Its authors advise 1/32 of the buffer.
const bufferReserve = 4 << 10

// httpLimits returns the global settings for HTTP. Each busy connection pays for large buffers, so only services get them.
func httpLimits(listeners []Listener, f Front) string {
	if len(f.Sites) == 0 && !slices.ContainsFunc(listeners, func(l Listener) bool { return l.HTTP && l.Address != "" }) {
		return ""
	}
	// A buffer also holds 8 bytes for each header, and the headers that HAProxy adds.
	text := fmt.Sprintf("    tune.bufsize %d\n    tune.http.maxhdr %d\n    tune.h2.max-concurrent-streams %d\n    h1-accept-payload-with-any-method\n",
		maxHeaderBytes+16<<10, maxHeaders+24, maxStreams)
	text += fmt.Sprintf("    tune.maxrewrite %d\n", bufferReserve)
	for _, name := range usualCase {
		text += fmt.Sprintf("    h1-case-adjust %s %s\n", strings.ToLower(name), name)
	}
	return text
}

// protocols returns what a port with TLS offers to clients, the preferred one first. Without HTTP, the container must speak what the
// client gets. So only clients that know nothing else get HTTP/2, such as those of gRPC.
func (l Listener) protocols() string {
	if l.HTTP {
		return "h2,http/1.1"
	}
	return "http/1.1,h2"
}

// balanceRequests are the settings of a listener for HTTP. A request that changes nothing is sent once more if an instance
// ends before it has answered.
//
// Each request has its own connection to an instance. So an instance that stops can tell when its requests are done, and none
// arrives while it closes an idle connection. Clients keep their connections for longer than the pools of most libraries do.
//
// After a reload, the next answer says that the connection ends. If HAProxy just closed it, a request could be lost.
//
// Without http-no-delay, each small part of a stream would wait 200 ms for more.
//
// The service decides which characters it accepts. Only a header such as "Content-Length :" is refused, because HAProxy and the service
// could disagree on where its request ends.
var balanceRequests = `    mode http
    option http-server-close
    option http-pretend-keepalive
    max-session-srv-conns 0
    ` + idleTimeout + `
    option idle-close-on-response
    option http-ignore-probes
    option http-no-delay
    option accept-invalid-http-request
    option accept-invalid-http-response
    option h1-case-adjust-bogus-client
    option h1-case-adjust-bogus-server
    http-request deny deny_status 400 if { req.hdr_names -m reg [^!-~] }
    http-after-response set-header Connection close if { stopping } !{ status 101 }
` + sendAgain("{ method GET HEAD OPTIONS }")

// isGRPC is the condition for a call of gRPC, but not of gRPC-Web.
const isGRPC = `{ fc_http_major 2 } { req.hdr(content-type) -m reg '^application/grpc($|[+;])' }`

// requests returns the sections of a listener for HTTP, given its start. The second one is for HTTP/2.
func (l Listener) requests(start string) []section {
	h2 := l.backend() + "-h2"
	toH2 := "    use_backend " + h2
	if !l.HTTP2 {
		toH2 += " if " + isGRPC
	}
	balancing := l.balancing()
	if l.Address != "" {
		balancing += passOn
	}

	plain := start + balanceRequests + l.forwarded() + l.holdRequests() + toApp + toH2 + "\n" + balancing
	calls := "\nbackend " + h2 + "\n    mode http\n    balance roundrobin\n    option http-no-delay\n" + http2Connection.settings + tryTwice
	return []section{
		{plain, l.backend(), l.servers(often, "")},
		{calls + toApp + balancing, h2, l.servers(checkOfCalls(l.HTTP2), http2Connection.options)},
	}
}

// checkOfCalls returns the check in a backend for HTTP/2. Most services never get a request from it.
func checkOfCalls(http2 bool) check {
	if http2 {
		return often
	}
	return rarely
}
