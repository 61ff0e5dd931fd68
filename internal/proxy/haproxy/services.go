package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

// Listener is a port of a service, with the instances that serve it.
type Listener struct {
	Service   string
	Address   string   // of the service; "" if only clients use it
	Port      int      // at this address
	Last      int      // if set, it has all ports up to this one; clients reach the same port of an instance
	Published []int    // ports at all addresses of the node, and so at the endpoint
	HTTP      bool     // balance requests, not connections
	HTTP2     bool     // the instances get all requests with HTTP/2
	Trusted   []string // ranges of proxies whose forwarded headers are kept
	// Certificate is set if the published ports only accept TLS. It contains placeholders.
	Certificate string
	Instances   []Instance
	// StopGrace is that of the service, in seconds.
	StopGrace int
	// PrimaryPort is set if only the primary among the instances gets clients. Each says at this port whether it is.
	PrimaryPort int
	// Transport says whether that port has TLS.
	Transport api.Transport
	// Databases are the ports of those that the service uses. Its requests wait while one of them is held.
	Databases []int

	rareChecks bool // see manyChecks
}

// Instance is where an instance of a service answers.
type Instance struct {
	Name string // web-1
	Addr string // IPv4
	Port int
	// ReadyPort, if set, is like Port, but refuses connections until the instance is healthy. Port is then only used if no instance is.
	ReadyPort int
	// Certified is the name in its certificate from the stack's CA, if it has one.
	Certified string
	// Outdated means that a release is about to replace it.
	Outdated bool
}

func (i Instance) checkedPort() int { return cmp.Or(i.ReadyPort, i.Port) }

// checkConnections are the options of a server that is down after one refused connection.
const checkConnections = "check observe layer4 error-limit 1 on-error mark-down"

// serverLine returns the line of a server. With port 0, clients reach the port to which they have connected.
func serverLine(name, addr string, port int, options ...string) string {
	if port > 0 {
		addr += fmt.Sprint(":", port)
	}
	return "    server " + strings.Join(append([]string{name, addr}, options...), " ") + "\n"
}

// servers returns the lines that lead a listener's port to its instances.
func (l Listener) servers() string {
	if l.PrimaryPort > 0 {
		return l.primary()
	}
	if len(l.Instances) == 1 {
		return l.single()
	}
	// After a reload, all instances count as up. Each one that refuses a client costs a try, and is then down.
	text := fmt.Sprintf("    retries %d\n", 10+len(l.Instances))
	check := checkConnections
	if l.rareChecks {
		check += " inter 30s"
	}
	for _, i := range l.Instances {
		text += serverLine(i.Name, i.Addr, i.checkedPort(), check)
		text += serverLine(i.Name+"-unchecked", i.Addr, i.Port, "backup")
	}
	return text + successorLine(l.Address, l.Port, "backup")
}

// single is servers for one instance. Checks would not change where clients go.
func (l Listener) single() string {
	i := l.Instances[0]
	return l.patience() + serverLine(i.Name, i.Addr, i.Port) + successorLine(l.Address, l.Port)
}

// restartSeconds returns how long clients wait for an instance. The old one may use its grace period twice: for its
// requests, and after its signal. There is a limit, because waiting clients use up the connections of all services.
func restartSeconds(stopGrace int) int {
	const start, limit = 30, 600
	return min(start+2*min(max(stopGrace, 0), limit), limit)
}

// patience returns the lines that let a client wait while the only instance restarts.
// The time limit of an attempt is also the pause before the next one.
func (l Listener) patience() string {
	if l.HTTP { // its clients may open a connection for each request
		return fmt.Sprintf("    retries %d\n", restartSeconds(l.StopGrace))
	}
	return fmt.Sprintf("    timeout connect 100ms\n    retries %d\n", 10*restartSeconds(l.StopGrace))
}

// manyChecks is the number of checked instances above which a node checks those that work only rarely. Each node would
// otherwise connect to each instance every second. A failed connection still takes an instance out at once, and one
// that is out is checked as often as in a small stack.
const manyChecks = 200

func countChecks(listeners []Listener) (count int) {
	for _, l := range listeners {
		if len(l.Instances) > 1 {
			count += len(l.Instances)
		}
	}
	return count
}

// CertificateFile returns the file with the certificate of a service's published ports, and its key.
func CertificateFile(service string) string {
	return path.Join(path.Dir(ServicesConfig), service+"-tls.pem")
}

// servicesCertificate is the file with the certificate for clients and its key.
const servicesCertificate = api.ServicesDir + "/services-proxy.service/endpoint.pem"

// ServicesFiles returns the configuration of the HAProxy in front of the services from Compose files. It is a separate
// process, so a mistake in a service cannot affect the clients of Redis.
func ServicesFiles(listeners []Listener, servers Servers) []api.File {
	return Front{}.ServicesFiles(listeners, servers)
}

// ServicesFiles is the function of this name for a proxy with a front.
func (f Front) ServicesFiles(listeners []Listener, servers Servers) []api.File {
	global := httpLimits(listeners, f)
	var scripts []api.File
	if len(f.Sites)+len(listeners) > 0 {
		global += loadWaiting()
		scripts = append(scripts, waitingScript)
	}
	if len(f.Sites) > 0 || slices.ContainsFunc(listeners, func(l Listener) bool { return l.HTTP }) {
		global += "    lua-load " + answersScript.Path + "\n"
		scripts = append(scripts, answersScript)
	}
	rareChecks := countChecks(listeners) > manyChecks
	spread := "50ms" // a reload forgets which instances are down, so the first checks must not wait
	if rareChecks {
		spread = "1s"
	}
	global += "    max-spread-checks " + spread + "\n"
	var b strings.Builder
	fmt.Fprintf(&b, `# HAProxy in front of the services from Compose files. Rendered by devctl.
global
    uid %[1]d
    gid %[2]d
    chroot /var/lib/haproxy
    maxconn 8000
    nbthread 2
%[3]s
defaults
    mode tcp
    timeout connect 1s
    timeout check 1s
    # A query may take hours, so these are as long as HAProxy allows. The kernel finds the peers that are lost.
    timeout client 24d
    timeout server 24d
    # These apply after one side has closed the connection.
    timeout client-fin 1h
    timeout server-fin 1h
    timeout http-request 1m
    option clitcpka
    clitcpka-idle 60s
    clitcpka-intvl 30s
    clitcpka-cnt 8
    option srvtcpka
    srvtcpka-idle 10s
    srvtcpka-intvl 5s
    srvtcpka-cnt 3
    # Another instance gets a connection that fails. If there is no other, the client waits while it restarts.
    option redispatch 1
    retries 10
    # If no instance passes its check, each of them is tried: the last check may be older than the instance.
    option allbackups
    default-server inter 1s fastinter 200ms downinter 200ms fall 2 rise 1
`, UID, GID, global)
	var certificates []api.File
	if servers.TLS != "" {
		certificates = append(certificates, api.File{Path: servicesCertificate, Mode: 0o400, Content: api.EndpointCertificate})
	}
	for _, l := range listeners {
		l.rareChecks = rareChecks
		fmt.Fprintf(&b, "\nlisten %s-%d\n", l.Service, l.Port)
		switch {
		case l.Last > 0:
			fmt.Fprintf(&b, "    bind %s:%d-%d\n    balance roundrobin\n", l.Address, l.Port, l.Last)
			for _, i := range l.Instances {
				b.WriteString(serverLine(i.Name, i.Addr, 0))
			}
			continue
		case l.Address != "":
			fmt.Fprintf(&b, "    bind %s:%d\n", l.Address, l.Port)
		}
		own := ""
		if l.Certificate != "" {
			file := api.File{Path: CertificateFile(l.Service), Mode: 0o400, Content: l.Certificate}
			own = " ssl crt " + file.Path + " alpn " + l.protocols()
			if !slices.Contains(certificates, file) {
				certificates = append(certificates, file)
			}
		}
		for _, port := range l.Published {
			fmt.Fprintf(&b, "    bind :%d%s\n", port, own)
		}
		b.WriteString("    balance roundrobin\n")
		if l.HTTP {
			b.WriteString(l.requests())
		} else {
			b.WriteString(l.servers())
		}
	}
	config := withID(b.String()+f.sections()+f.External.sections()+servers.listener(listeners)) + servers.slots() // the slots change without a reload
	main := api.File{Path: ServicesConfig, Mode: 0o444, Content: config}
	return slices.Concat([]api.File{main}, certificates, f.files(), authorities(config), scripts)
}

// published matches the line of a published port.
var published = regexp.MustCompile(`(?m)^    bind :(\d+)( |$)`)

// Published returns the published ports in a configuration from ServicesFiles.
func Published(config string) (ports []string) {
	for _, found := range published.FindAllStringSubmatch(config, -1) {
		ports = append(ports, found[1])
	}
	return ports
}

// serverAddress matches the line of a server, with its name and its address.
var serverAddress = regexp.MustCompile(`(?m)^    server (\S+) (\S+)`)

// Neighbours returns the other addresses (host:port) that share their clients with one of these, in a configuration from ServicesFiles.
func Neighbours(config string, own []string) (out []string) {
	isOwn := func(address string) bool { return slices.Contains(own, address) }
	for listener := range strings.SplitSeq(config, "\n\n") {
		var all []string
		for _, found := range serverAddress.FindAllStringSubmatch(listener, -1) {
			if found[1] != successor {
				all = append(all, found[2])
			}
		}
		if strings.HasPrefix(listener, "listen ") && slices.ContainsFunc(all, isOwn) {
			out = append(out, slices.DeleteFunc(all, isOwn)...)
		}
	}
	return slices.Compact(out)
}

// HTTPPorts returns the ports at an address to which a configuration from ServicesFiles sends HTTP requests.
func HTTPPorts(config, address string) (ports []string) {
	for section := range strings.SplitSeq(config, "\n\n") {
		if !strings.Contains(section, "\n    mode http\n") {
			continue
		}
		for _, found := range serverAddress.FindAllStringSubmatch(section, -1) {
			if port, here := strings.CutPrefix(found[2], address+":"); here {
				ports = append(ports, port)
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// ServicesConfig is the configuration of the HAProxy in front of the services.
const ServicesConfig = api.ServicesDir + "/services-proxy.service/haproxy.cfg"

// drainTime is how long requests of the old configuration may take before they no longer hold up a change.
const drainTime = 3 * time.Second

// Loaded waits until the HAProxy in front of the services works with its latest configuration, and only with this one. After a
// reload, this takes a moment: the old workers still lead to instances that are about to end.
func Loaded(ctx context.Context) error {
	text, err := os.ReadFile(ServicesConfig)
	if err != nil {
		return err
	}
	return loaded(ctx, api.ServicesProxySocket, string(text))
}

// loaded does the work of Loaded. sock is the socket of HAProxy's master process.
func loaded(ctx context.Context, sock, config string) error {
	want := ConfigID(config)
	var since time.Time // the old workers accept no connections
	for {
		busy, err := switched(ctx, sock, want)
		switch {
		case err == nil && since.IsZero():
			since = time.Now()
		case err != nil:
			since = time.Time{}
		}
		if err == nil && (!busy || time.Since(since) > drainTime) {
			return nil
		}
		if backoff.Sleep(ctx, 50*time.Millisecond) != nil {
			return errors.Join(fmt.Errorf("HAProxy has not loaded its new configuration: %w", context.Cause(ctx)), err)
		}
	}
}

// switched returns an error unless only a worker with the wanted configuration accepts connections. busy means that an old one
// still has connections.
func switched(ctx context.Context, sock, want string) (busy bool, err error) {
	info, err := ask(ctx, sock, "@1 show info;quit")
	if err != nil {
		return false, err
	}
	if loadedID(info) != want {
		return false, errors.New("its worker has another configuration")
	}
	old, err := oldWorkers(ctx, sock)
	if err != nil {
		return false, err
	}
	for _, w := range old {
		info, err := w.ask(ctx, "show info")
		switch {
		case err != nil || !strings.Contains(info, "\nStopping: "): // it has ended
		case !strings.Contains(info, "\nStopping: 1\n"):
			return false, fmt.Errorf("the old worker %s still accepts connections", w.pid)
		case !strings.Contains(info, "\nCurrConns: 0\n"):
			busy = true
		}
	}
	return busy, nil
}
