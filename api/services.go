package api

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// InstancePrefix is the start of the names of instances' units, so that a service can have any name.
const InstancePrefix = "app-"

// Ports of a node that lead to containers of services. Two nodes only use the same one if no other is left.
const (
	FirstInstancePort = 20000
	LastInstancePort  = 29999
)

// Service is a container that users define in a Compose file. It runs in one or more instances on the workers.
type Service struct {
	Name      string   `json:"name"`
	Aliases   []string `json:"aliases,omitempty"` // other names, for other services
	Instances int      `json:"instances"`
	// Autoscale is set if the number of instances follows the load. Instances is then its minimum.
	Autoscale *Autoscale `json:"autoscale,omitempty"`
	// Global means that every worker runs one instance.
	Global bool `json:"global,omitempty"`
	// Image is the reference of an image that the nodes have. It names the content, so another image has another
	// reference.
	Image string `json:"image"`
	// Origin says where Image comes from. It is not part of the service's version. It is nil if an older devctl deployed or stored it.
	Origin *Origin `json:"origin,omitempty"`
	// SecretTexts are the parts of its other fields that no output may show, such as a password in its command. Like Origin,
	// they are not part of its version. They are nil, and not just empty, if a devctl before 0.7.0 deployed or stored it.
	SecretTexts []string `json:"secretTexts,omitzero"`
	// Archive is the URL of the image's archive, if nodes have no permission to read it without a signature. It is a
	// placeholder for a secret.
	Archive     string            `json:"archive,omitempty"`
	Entrypoint  []string          `json:"entrypoint,omitempty"` // nil: the image's
	Command     []string          `json:"command,omitempty"`    // nil: the image's
	Environment map[string]string `json:"environment,omitempty"`
	Files       []File            `json:"files,omitempty"` // read-only; their paths are those in the container
	Volumes     []Volume          `json:"volumes,omitempty"`
	Folders     []Volume          `json:"folders,omitempty"` // replicated volumes, which tie it to no node
	Copies      Copies            `json:"copies,omitzero"`
	User        string            `json:"user,omitempty"`
	WorkingDir  string            `json:"workingDir,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Init        bool              `json:"init,omitempty"`     // an init process reaps zombies and forwards signals
	ReadOnly    bool              `json:"readOnly,omitempty"` // the root file system
	Tmpfs       []string          `json:"tmpfs,omitempty"`    // PATH or PATH:OPTIONS
	ShmSize     int64             `json:"shmSize,omitempty"`  // of /dev/shm, in bytes; 0: podman's default
	Memory      int64             `json:"memory,omitempty"`   // maximum in bytes; 0: no limit
	CPUs        float64           `json:"cpus,omitempty"`     // maximum number of processors; 0: no limit
	Process     Process           `json:"process,omitzero"`
	Ulimits     []string          `json:"ulimits,omitempty"` // NAME=SOFT:HARD
	CapAdd      []string          `json:"capAdd,omitempty"`  // in addition to podman's default capabilities
	CapDrop     []string          `json:"capDrop,omitempty"`
	DNS         []netip.Addr      `json:"dns,omitempty"` // name servers instead of podman's choice
	Network     Network           `json:"network,omitzero"`
	// Expanded are the names of the variables in whose values ${NAME} stands for a variable of its database or of its
	// Redis server. They are sorted.
	Expanded []string `json:"expanded,omitempty"`
	// Disk is the ID of the cloud's disk with its volumes. It is only set for an instance that has its node.
	Disk string `json:"-"`
	// OfEnvironment names the Environment that it belongs to. Only Deployment.WithEnvironments sets it.
	OfEnvironment string `json:"-"`
	// Egress are the ranges outside the stack that its containers can connect to. nil: all addresses.
	Egress     []string `json:"egress,omitzero"`
	StopSignal string   `json:"stopSignal,omitempty"`
	StopGrace  int      `json:"stopGrace"` // seconds from the stop signal until it is killed
	// Singleton means that two instances must never run at once, whatever fails.
	Singleton bool `json:"singleton,omitempty"`
	// StartFirst means that an instance of a new version starts before the old one stops.
	StartFirst bool `json:"startFirst,omitempty"`
	// Order says what has decided StartFirst. Only the client that has read the Compose files knows it.
	Order OrderSource `json:"-"`
	// Patience is how many seconds a new version may fail until the services before it run again.
	Patience int           `json:"patience,omitempty"`
	Ports    []ServicePort `json:"ports,omitempty"`
	UDP      []ServicePort `json:"udp,omitempty"` // like Ports, which are for TCP
	Sites    []Site        `json:"sites,omitempty"`
	Auth     *Auth         `json:"auth,omitempty"` // nil if the sites need no login
	Front    Front         `json:"front,omitzero"`
	Claims   Claims        `json:"claims,omitzero"`
	// Certificate is the placeholder of a certificate and its key. The published ports then only accept TLS.
	Certificate string       `json:"certificate,omitempty"`
	Health      *HealthCheck `json:"health,omitempty"`
	Check       *URLCheck    `json:"check,omitempty"` // instead of Health
	DependsOn   []Dependency `json:"dependsOn,omitempty"`
	// Trigger is set if the service does not run all the time. Instances is then 0.
	Trigger *Trigger `json:"trigger,omitempty"`
	Control Control  `json:"control,omitzero"`
	// Postgres names its database, see SplitPostgres.
	Postgres string         `json:"postgres,omitempty"`
	Metrics  ServiceMetrics `json:"metrics,omitzero"`
	ServerLink
}

// OrderSource is what decides whether the new version of a service starts before the old one stops.
type OrderSource string

// The sources of an order. Without one, the old version stops first, as in Compose.
const (
	OrderOfService OrderSource = "service" // its deploy.update_config.order
	OrderOfStack   OrderSource = "stack"   // devctl:releases.order, unless a volume or a singleton rules that out
	OrderOfMemory  OrderSource = "memory"  // its node has no room for both versions
)

// IsPublic reports whether clients outside the stack reach the service, at a host or a published TCP port.
func (s Service) IsPublic() bool {
	return len(s.Sites) > 0 || slices.ContainsFunc(s.Ports, func(p ServicePort) bool { return p.Published > 0 })
}

// MayStartFirst reports whether two versions of a service can run at once without a risk to its data.
func (s Service) MayStartFirst() bool { return len(s.Stored()) == 0 && !s.Singleton }

// Trigger says when a service runs that ends by itself: at fixed times, or when instances of other services go up or down.
// Without either, each version of it runs once.
type Trigger struct {
	Schedule string   `json:"schedule,omitempty"` // five cron fields
	TimeZone string   `json:"timeZone,omitempty"` // of the schedule; empty means UTC
	Watches  []string `json:"watches,omitempty"`  // names of services
	Timeout  int      `json:"timeout"`            // seconds for each attempt
	Attempts int      `json:"attempts"`           // until a run has failed
	// Seed means that it fills an environment with data. After one success there, no later version runs.
	Seed bool `json:"seed,omitempty"`
	// Alarm is set if alarms run it.
	Alarm *AlarmTrigger `json:"alarm,omitempty"`
}

// Once reports whether each version of the service runs once.
func (t *Trigger) Once() bool {
	return t != nil && t.Schedule == "" && len(t.Watches) == 0 && t.Alarm == nil
}

// Run is one run of a service with a trigger.
type Run struct {
	Number  int64     `json:"number"` // grows with each run of any service in the stack
	Service string    `json:"service"`
	Node    string    `json:"node"`
	Time    time.Time `json:"time"`           // of what caused it
	Reason  string    `json:"reason"`         // in words
	Args    []string  `json:"args,omitempty"` // for the program: the service, its node's address, and up or down
	Zone    string    `json:"zone,omitempty"` // of this node
	Version string    `json:"version"`        // of the service when the run was due
	Hold    bool      `json:"hold,omitempty"` // as in a RunRequest; the run then has no version and no result
	// Alarm is set if an alarm has caused it.
	Alarm *AlarmChange `json:"alarm,omitempty"`
}

// RunRequest is the body of POST /v1/run.
type RunRequest struct {
	Service string `json:"service"`
	// Hold means that the service's program does not run. A node only gets its image and files, for another command.
	Hold bool `json:"hold,omitempty"`
}

// States that a MarkRequest sets.
const (
	MarkUp   = "up"
	MarkDown = "down"
	MarkAuto = "auto" // the real state
)

// MarkRequest is the body of PUT /v1/mark.
type MarkRequest struct {
	Service string `json:"service"`
	State   string `json:"state"`
}

// RunResult is how a run ended.
type RunResult struct {
	Run
	Ended time.Time `json:"ended"`
	Error string    `json:"error,omitempty"` // the last lines of its log, if it failed
	// Succeeded is when the last run before a failed one has ended with success. It is zero if none is known.
	Succeeded time.Time `json:"succeeded,omitzero"`
}

// LastSuccess returns when this run or an earlier one has last ended with success, or the zero time.
func (r RunResult) LastSuccess() time.Time {
	if r.Error == "" {
		return r.Ended
	}
	return r.Succeeded
}

// Dependency is a service that must have started before the first start of an instance of another one.
type Dependency struct {
	Service string `json:"service"`
	Healthy bool   `json:"healthy,omitempty"` // and must be ready
	Ended   bool   `json:"ended,omitempty"`   // or must have ended with success, in its current version
}

// ServicePort is a port of a service. Other services reach it under the service's name.
type ServicePort struct {
	Target    int `json:"target"`              // in the container, and for other services
	Published int `json:"published,omitempty"` // at the stack's endpoint; 0: only for other services
	// HTTP means that each request may go to another instance, and not only each connection.
	HTTP bool `json:"http,omitempty"`
	// HTTP2 means that the container gets all requests with HTTP/2, and not only those of gRPC. HTTP is then set too.
	HTTP2 bool `json:"http2,omitempty"`
}

// PublishedName returns the port at the endpoint as a spec names it: 443, or 514/udp.
func (p ServicePort) PublishedName(udp bool) string {
	return PortRange{First: p.Published, Last: p.Published, UDP: udp}.String()
}

// VolumeRequest is the body of PUT /v1/volume.
type VolumeRequest struct {
	Name string `json:"name"`
	Node string `json:"node,omitempty"` // the node that has the volume
}

// Instance says how to reach an instance of a service, and what it keeps. It stays the same while the service exists.
type Instance struct {
	Number int `json:"number"` // from 1
	// Address is the address of the service on every node. Only the node's own containers can reach it.
	Address string `json:"address"`
	// Ports are the ports of the node that lead to the service's ports, by the port in the container.
	Ports map[int]int `json:"ports,omitempty"`
	// UDP is like Ports, for the service's UDP ports.
	UDP map[int]int `json:"udp,omitempty"`
	// ReadyPorts are like Ports, but refuse connections until the container has passed its check. Only a service with a check has them.
	ReadyPorts map[int]int `json:"readyPorts,omitempty"`
	// Listens are the service's ports. Clients still use them after the service has left the Compose file, until the
	// others work.
	Listens []ServicePort `json:"listens,omitempty"`
	// SitePorts are the ports in the container to which hosts lead. It is only ready when all accept connections.
	SitePorts []int `json:"sitePorts,omitempty"`
	// FrontPage is the first site that it serves, with its port. Its node compares how the old and the new version answer there.
	FrontPage Site `json:"frontPage,omitzero"`
	// Predecessor is where it served that site when it was assigned, if that was on another node.
	Predecessor netip.AddrPort `json:"predecessor,omitzero"`
	// Volumes are the names of its volumes.
	Volumes []string `json:"volumes,omitempty"`
	// Folders are the names of its replicated folders.
	Folders []string `json:"folders,omitempty"`
	// Disk is that of the service.
	Disk string `json:"disk,omitempty"`
	// Singleton is that of the service.
	Singleton bool `json:"singleton,omitempty"`
	// SecretTexts are those of the service. Its node leaves them out of its reports.
	SecretTexts []string `json:"secretTexts,omitempty"`
	// Setup is set for a database that fills an empty volume from scripts.
	Setup *Setup `json:"setup,omitempty"`
	// Retiring is set if its successor has taken over. It only serves the files of the pages that it has sent.
	Retiring bool `json:"retiring,omitempty"`
	// Run is the number of the run, for a service that does not run all the time. Nobody connects to it.
	Run int64 `json:"run,omitempty"`
}

// MaxSingletons is how many services may be singletons. Each has a connection to etcd, and all may end up on one node.
const MaxSingletons = 32

// HealthCheck is a command in a service's container that exits with 0 while the service works.
type HealthCheck struct {
	Command     []string      `json:"command"`
	Interval    time.Duration `json:"interval"`
	Timeout     time.Duration `json:"timeout"`
	Retries     int           `json:"retries"`     // failures in a row until the container is replaced
	StartPeriod time.Duration `json:"startPeriod"` // failures during this time do not count
	// StartInterval is the time between two checks until the first one passes. If it is 0, the node chooses.
	StartInterval time.Duration `json:"startInterval,omitempty"`
}

// URLCheck is a URL that a service answers while it works. The agent fetches it, which costs far less than a program in the
// container.
type URLCheck struct {
	Port      int           `json:"port"` // in the container; in an assignment, on the node
	Path      string        `json:"path"`
	Expect    string        `json:"expect,omitempty"` // the whole answer; "": any answer with the status 200
	Interval  time.Duration `json:"interval"`
	Tolerance int           `json:"tolerance"` // failures in a row until the service is started again
	// Host is set if the check asks as a visitor of this host does. It is that of a site, so it may be a wildcard.
	Host string `json:"host,omitempty"`
}

// URL returns the URL at an address.
func (c URLCheck) URL(address string) string {
	return "http://" + net.JoinHostPort(address, strconv.Itoa(c.Port)) + c.Path
}

// Rollback is a deployment whose own services did not work. The services before it run again.
type Rollback struct {
	Deployed string `json:"deployed"` // its revision
	Unit     string `json:"unit"`     // the instance that failed
	Node     string `json:"node"`
	Log      string `json:"log"` // the lines that say why
	// Service is that of the unit. Controllers before 0.4.0 do not name it.
	Service string `json:"service,omitempty"`
	// Kept names the services that keep their new version, because a return could damage their databases: "db, search".
	Kept string `json:"kept,omitempty"`
	// Release is the number of the release that has failed, if its deploy had already ended. To is the one that replaces it.
	Release int `json:"release,omitempty"`
	To      int `json:"to,omitempty"`
	// Obstacle says why that release still runs.
	Obstacle string `json:"obstacle,omitempty"`
}

// ServiceStatus is the state of one of the stack's own services.
type ServiceStatus struct {
	Name      string        `json:"name"`
	Instances int           `json:"instances"` // wanted
	Ready     int           `json:"ready"`     // of these
	Ports     []ServicePort `json:"ports,omitempty"`
	UDP       []ServicePort `json:"udp,omitempty"`
	URLs      []string      `json:"urls,omitempty"`    // of its sites
	Marked    string        `json:"marked,omitempty"`  // MarkUp or MarkDown, if watchers get this instead of the real state
	Stopped   bool          `json:"stopped,omitempty"` // by a user; Instances is then 0
	// Closed are its published ports that the firewall lets no client use, as 6379 or 514/udp.
	Closed []string `json:"closed,omitempty"`
	// Redirects are the URLs of its hosts that only lead to another one.
	Redirects []string `json:"redirects,omitempty"`
	// Outdated is how many of the ready instances have yet to be replaced.
	Outdated int `json:"outdated,omitempty"`
	// Pending is an instance or a run of the latest version that is not ready, or whose published ports are closed.
	Pending *UnitStatus `json:"pending,omitempty"`
	// Starting means that it is new, or was stopped, and has not worked yet. Visitors have not had it, so it is not down.
	Starting bool `json:"starting,omitempty"`
	// Failing means that its hosts answer nearly all requests with a status of 5xx.
	Failing bool `json:"failing,omitempty"`
	// LastFailed means that their latest answers had such a status, but too few to call it failing.
	LastFailed bool `json:"lastFailed,omitempty"`
	// App names the one that it belongs to. It is empty for the services of the stack's owner.
	App string `json:"app,omitempty"`
	// Environment names the one that it belongs to, if any.
	Environment string `json:"environment,omitempty"`
	// Expires is when the stack removes that environment.
	Expires time.Time `json:"expires,omitzero"`
	// These are for a service that does not run all the time.
	Trigger *Trigger   `json:"trigger,omitempty"`
	Running *Run       `json:"running,omitempty"` // the current run
	Last    *RunResult `json:"last,omitempty"`    // the last run that has ended
	// LastSuccess is when a run has last ended with success, and NextRun when the schedule starts the next one.
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	NextRun     time.Time `json:"nextRun,omitzero"`
	// Done means that this version has run with success. After a rollback, Last no longer says so.
	Done bool `json:"done,omitempty"`
}

// ServicesRequest is the body of PUT /v1/services. It replaces all services from Compose files, and nothing else.
type ServicesRequest struct {
	Services []Service         `json:"services"` // sorted by name
	Secrets  map[string]string `json:"secrets"`  // new values that the services need
	Base     string            `json:"base"`     // as in a DeployRequest, but always needed
	Project  string            `json:"-"`        // as in a DeployRequest
	// Repository identifies that of the request's app. It is in the URL too.
	Repository string    `json:"-"`
	Head       Commit    `json:"-"` // as in a DeployRequest
	Checkout   *Checkout `json:"-"` // likewise
}

// HashRequest is the body of POST /v1/hash.
type HashRequest struct {
	Text string `json:"text"`
}

// HashResponse is the response of POST /v1/hash.
type HashResponse struct {
	Hash string `json:"hash"`
}

// ServiceHash returns the hash on which the names of the services' secrets depend, and those secrets that devctl generates. The
// key belongs to the stack. Without it, the hash tells nothing about the text.
func ServiceHash(key []byte, text string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil))
}

// Hash returns the ServiceHash of a text with the stack's key, which only the controllers and admins have.
func (c *Client) Hash(ctx context.Context, text string) (string, error) {
	out, err := c.ask[HashResponse](ctx, "name a secret", http.MethodPost, PathHash, HashRequest{text})
	return out.Hash, err
}

// Services returns what Assignments does, without Redis.
func (c *Client) Services(ctx context.Context) (Assigned, error) {
	out, err := c.ask[Assigned](ctx, "get the stack's services", http.MethodGet, PathServices+"?"+SharedQuery, nil)
	out.Unpack()
	return out, err
}

// DeployServices is Deploy for the services from Compose files only.
func (c *Client) DeployServices(ctx context.Context, req ServicesRequest) (DeployResponse, error) {
	query := url.Values{"project": {req.Project}, "repository": {req.Repository}}
	req.Head.addTo(query)
	req.Checkout.addTo(query)
	return c.ask[DeployResponse](ctx, "deploy", http.MethodPut, PathServices+"?"+query.Encode(), req)
}

// DrainRequest is the body of PUT /v1/drain.
type DrainRequest struct {
	Node string `json:"node"`
	Undo bool   `json:"undo,omitempty"`
}

// DrainResponse lists the services that are still on the node.
type DrainResponse struct {
	Moving  []string `json:"moving"`
	Staying []string `json:"staying"`
}

// Drain lets instances leave a worker. Repeat it to see which are left.
func (c *Client) Drain(ctx context.Context, req DrainRequest) (DrainResponse, error) {
	return c.ask[DrainResponse](ctx, "drain "+req.Node, http.MethodPut, PathDrain, req)
}
