package haproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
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
	// PrimaryPort is set if only the primary among the instances gets clients. Each says at this port, with TLS, whether it is.
	PrimaryPort int
	// MaxConnections is set if each connection costs the primary a process. Further clients wait.
	MaxConnections int
	// Databases are the ports of those that the service uses. Its requests wait while one of them is held.
	Databases []int

	proxy      Proxy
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
	// Retiring means that only the hosts of its service still lead to it.
	Retiring bool
}

func (i Instance) checkedPort() int { return cmp.Or(i.ReadyPort, i.Port) }

// serverLine returns the line of a server. With port 0, clients reach the port to which they have connected.
func serverLine(name, addr string, port int, options ...string) string {
	if port > 0 {
		addr += fmt.Sprint(":", port)
	}
	return "    server " + strings.Join(append([]string{name, addr}, options...), " ") + "\n"
}

// serving returns the instances that get the listener's clients.
func (l Listener) serving() []Instance {
	if serving := lists.Filter(l.Instances, func(i Instance) bool { return !i.Retiring }); len(serving) > 0 {
		return serving
	}
	return l.Instances
}

// servers returns those of a backend that balances the listener's clients. A single instance has no checks, because they
// would not change where clients go.
func (l Listener) servers(c check, options string) (out []Server) {
	if l.rareChecks {
		c = rarely
	}
	serving := l.serving()
	for _, i := range serving {
		if len(serving) > 1 {
			out = append(out, i.server(i.checkedPort(), c, options))
		}
		out = append(out, i.server(i.Port, unchecked, "backup", options))
	}
	return out
}

// balancing returns the settings for these servers. Each instance that refuses a client costs a try, and is then down.
func (l Listener) balancing() string {
	return fmt.Sprintf("    retries %d\n", restartSeconds(l.StopGrace)) + successorLine(l.Address, l.Port, "backup")
}

// connections returns the sections of a listener for TCP, given its start. A single instance has its own backend.
func (l Listener) connections(start string) []section {
	single := l.backend() + "-single"
	start += fmt.Sprintf("    use_backend %[1]s if { nbsrv(%[1]s) eq 1 }\n", single)
	all := lists.Map(l.serving(), func(i Instance) Server { return i.server(i.Port, unchecked) })
	return []section{
		{start + l.balancing(), l.backend(), l.servers(often, "")},
		{"\nbackend " + single + "\n    balance roundrobin\n" + l.patience(), single, all},
	}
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
	return fmt.Sprintf("    timeout connect 100ms\n    retries %d\n", 10*restartSeconds(l.StopGrace)) + successorLine(l.Address, l.Port)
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
	return ServicesProxy.file(service + "-tls.pem")
}

// endpointCertificate is the file with the certificate for the clients of Redis servers, and its key.
func (p Proxy) endpointCertificate() api.File {
	return api.File{Path: p.file("endpoint.pem"), Mode: 0o400, Content: api.EndpointCertificate}
}

// ServicesFiles returns the files of a ServicesProxy without a front. Its configuration is the first.
func ServicesFiles(listeners []Listener, servers Servers) []api.File {
	return Front{}.ServicesFiles(listeners, servers)
}

// ServicesFiles is the function of this name for a proxy with a front.
func (f Front) ServicesFiles(listeners []Listener, servers Servers) []api.File {
	return ServicesProxy.files(f, listeners, servers)
}

// DatabaseFiles is ServicesFiles for the DatabaseProxy.
func DatabaseFiles(listeners []Listener, servers Servers) []api.File {
	return DatabaseProxy.files(Front{}, listeners, servers)
}

func (p Proxy) files(f Front, listeners []Listener, servers Servers) []api.File {
	var certificates []api.File
	if servers.TLS != "" {
		certificates = append(certificates, p.endpointCertificate())
	}

	rareChecks := countChecks(listeners) > manyChecks
	scripts := p.scripts(f, listeners)
	global := httpLimits(listeners, f) + spreadChecks(len(listeners)) + "    setenv DEVCTL_STATE " + p.stateDir() + "\n"
	for _, script := range scripts {
		global += "    lua-load " + script.Path + "\n"
	}

	sections := []section{{text: fmt.Sprintf(preamble, UID, GID, global)}}
	for _, l := range listeners {
		l.proxy = p
		l.rareChecks = rareChecks
		sections = append(sections, l.sections()...)
		if l.Certificate != "" && !slices.Contains(certificates, l.certificateFile()) {
			certificates = append(certificates, l.certificateFile())
		}
	}
	if p == ServicesProxy {
		sections = append(sections, section{text: clientsTable})
	}
	sections = append(sections, f.sections()...)
	sections = append(sections, section{text: f.External.sections() + servers.listener(p)})

	config, routing := render(sections)
	config += servers.slots() // they change without a reload
	routing.Maps = f.maps()
	main := api.File{Path: p.Config(), Mode: 0o444, Content: config}
	routes := jsonFile(p.RoutesFile(), routesOf(f, listeners, servers))
	return slices.Concat([]api.File{main}, certificates, f.files(), p.authorities(config), scripts, routing.files(p), []api.File{routes})
}

func (p Proxy) scripts(f Front, listeners []Listener) (scripts []api.File) {
	if len(f.Sites)+len(listeners) > 0 {
		scripts = append(scripts, p.waitingScript())
	}
	if len(f.Sites) > 0 || slices.ContainsFunc(listeners, func(l Listener) bool { return l.HTTP }) {
		scripts = append(scripts, answersScript)
	}
	if len(f.Sites) > 0 {
		scripts = append(scripts, requestsScript, versionsScript)
	}
	return scripts
}

// spreadChecks starts the first check of a server soon, unless a new process would then open very many connections at once.
func spreadChecks(listeners int) string {
	if listeners > manyChecks/2 {
		return "    max-spread-checks 1s\n"
	}
	return "    max-spread-checks 50ms\n"
}

const preamble = `# HAProxy in front of services or databases. Rendered by devctl.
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
    timeout client-hs 1m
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
    default-server ` + checkTimes + "\n"

func (l Listener) backend() string { return fmt.Sprintf("%s-%d", l.Service, l.Port) }

func (l Listener) certificateFile() api.File {
	return api.File{Path: CertificateFile(l.Service), Mode: 0o400, Content: l.Certificate}
}

// sections returns the listener's part of the configuration.
func (l Listener) sections() []section {
	text := "\nlisten " + l.backend() + "\n" + l.binds() + l.clientRules() + "    balance roundrobin\n"
	switch {
	case l.Last > 0:
		for _, i := range l.Instances {
			text += serverLine(i.Name, i.Addr, 0)
		}
		return []section{{text: text}}
	case l.PrimaryPort > 0:
		return []section{{text: text + l.primary()}}
	case l.HTTP:
		return l.requests(text)
	}
	return l.connections(text)
}

func (l Listener) binds() (text string) {
	if l.Last > 0 {
		return fmt.Sprintf("    bind %s:%d-%d\n", l.Address, l.Port, l.Last)
	}
	if l.Address != "" {
		text = fmt.Sprintf("    bind %s:%d\n", l.Address, l.Port)
	}

	encryption := ""
	if l.Certificate != "" {
		encryption = " ssl crt " + l.certificateFile().Path + " alpn " + l.protocols()
	}
	for _, port := range l.Published {
		text += fmt.Sprintf("    bind :%d%s\n", port, encryption)
	}
	return text
}
