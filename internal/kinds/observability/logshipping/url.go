package logshipping

import (
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const (
	exampleURL = "https://otlp.example.com/v1/logs"
	wantURL    = "the receiver's full URL, for example " + exampleURL

	httpPort = 80
	grpcPort = 4317
)

var (
	// Besides the private ranges, VPNs use the first of these, and local stacks the second.
	internalRanges  = []netip.Prefix{netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("198.18.0.0/15")}
	internalDomains = []string{".internal", ".local", ".lan", ".home.arpa"}
)

// checkURL returns what is wrong with the receiver's URL, or "".
func checkURL(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, " #") {
		return "must be " + wantURL
	}

	host := strings.ToLower(u.Hostname())
	address, _ := netip.ParseAddr(host) // invalid for a name
	switch {
	case u.User != nil:
		return "must not contain a user or password: put them into the secret " + Secret
	case portOf(u) == 0:
		return "must have a port from 1 to 65535, or none"
	case portOf(u) == grpcPort:
		return "must be an endpoint for HTTP, usually at port 4318: port 4317 is for gRPC"
	case strings.Trim(u.Path, "/") == "", strings.TrimSuffix(u.Path, "/") == "/otlp":
		return "must have the full path for logs, which usually ends in /v1/logs"
	case host == "localhost", strings.HasSuffix(host, ".localhost"), address.IsValid() && !address.IsGlobalUnicast():
		return "must name another machine, or a service of the stack as in http://SERVICE:PORT/v1/logs"
	case u.Scheme == "http" && !isInternal(host, address):
		return "must start with https, unless it names a service of the stack or a private address"
	}

	return ""
}

// isInternal reports whether a request to this host stays out of the internet.
func isInternal(host string, address netip.Addr) bool {
	inRange := func(p netip.Prefix) bool { return p.Contains(address) }
	inDomain := func(suffix string) bool { return strings.HasSuffix(host, suffix) }

	return isService(host) || address.IsPrivate() ||
		slices.ContainsFunc(internalRanges, inRange) || slices.ContainsFunc(internalDomains, inDomain)
}

// isService reports whether the host of a URL names a service of the stack.
func isService(host string) bool { return !strings.ContainsAny(host, ".:") }

// portOf returns 0 for an invalid port.
func portOf(u *url.URL) int {
	switch {
	case u.Port() == "" && u.Scheme == "http":
		return httpPort
	case u.Port() == "":
		return api.HTTPSPort
	}

	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil {
		return 0
	}

	return int(port)
}

// urlOf returns the receiver's URL. It is empty if the stack has none.
func urlOf(d api.Deployment) *url.URL {
	u, err := url.Parse(kind.Value[string](d, SettingURL))
	if err != nil {
		return &url.URL{}
	}

	return u
}

// OutsidePort returns the port at which the main nodes connect to the receiver, or 0 if that is not outside the stack.
func OutsidePort(d api.Deployment) int {
	u := urlOf(d)
	if isService(u.Hostname()) {
		return 0
	}

	return portOf(u)
}
