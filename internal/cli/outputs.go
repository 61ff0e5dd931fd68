package cli

import (
	"context"
	"io"
	"net"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/cli/output"
	"devctl/stacks"
)

// masked replaces secrets unless they are requested.
const masked = "********"

const statsUser = "stats"

// outputsView is the output of `devctl outputs`: everything that a client of the stack needs.
type outputsView struct {
	Stack    string       `json:"stack"`
	Redis    *redisView   `json:"redis,omitempty"` // nil if the stack has no Redis
	Endpoint endpointView `json:"endpoint"`
	Stats    statsView    `json:"stats"`
	API      []string     `json:"api"` // URLs of the controllers
	CA       string       `json:"ca"`  // the certificate (PEM) with which clients check the endpoint
	// Instances are the addresses of Redis servers on request, for programs and users without devctl.
	Instances instancesView `json:"instances,omitzero"`
}

type instancesView struct {
	Page    string `json:"page,omitempty"`
	MrRedis string `json:"mrRedis,omitempty"`
}

type redisView struct {
	Address  string `json:"address"`
	Port     int    `json:"port"`
	Username string `json:"username"`
	Password string `json:"password"`
	URL      string `json:"url"`              // contains all of these; encrypted if the stack requires it
	TLSURL   string `json:"tlsUrl,omitempty"` // the same with TLS, if the stack has it
}

type endpointView struct {
	Address string `json:"address"`
	Port    int    `json:"port,omitempty"` // for Redis clients
}

type statsView struct {
	URL      string `json:"url"`
	Username string `json:"username"`
	Password string `json:"password"`
}

type outputsOptions struct {
	format      output.Format
	showSecrets bool
}

func newOutputsCommand(d *deps) *cobra.Command {
	var opts outputsOptions
	cmd := &cobra.Command{
		Use:   "outputs",
		Short: "Show the addresses, users and passwords of the stack",
		Long: `Shows the address, user and password for Redis clients, the stats page, and the controllers' API. Passwords are
hidden unless you use --show-secrets.

Redis clients must support Redis Cluster. With redis-cli, use the option -c.`,
		Example: `  devctl outputs
  export REDIS_URL=$(devctl outputs -o json --show-secrets | jq -r .redis.url)
  REDISCLI_AUTH=$(devctl outputs -o json --show-secrets | jq -r .redis.password) \
    redis-cli -c -h 198.18.0.10 -p 7010 --user app`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runOutputs(cmd.Context(), d, opts) },
	}
	addFormat(cmd, &opts.format)
	cmd.Flags().BoolVar(&opts.showSecrets, "show-secrets", false, "show passwords")
	return cmd
}

func runOutputs(ctx context.Context, d *deps, opts outputsOptions) error {
	spec, out, err := d.standing(ctx)
	if err != nil {
		return err
	}
	v := publicOutputs(spec.Stack, out, opts.showSecrets)
	v.Instances = instancesView{openURL(out, spec.Page.Port), openURL(out, spec.MrRedis.Port)}
	return output.Write(d.streams.Out, opts.format, v, func(w io.Writer) error {
		g := output.NewGrid()
		if v.Redis == nil {
			g.Row("endpoint", v.Endpoint.Address)
		} else {
			g.Row("redis", joinPort(v.Redis.Address, v.Redis.Port))
			g.Row("  user", v.Redis.Username)
			g.Row("  password", v.Redis.Password)
			g.Row("  url", v.Redis.URL)
			if v.Redis.TLSURL != "" {
				g.Row("  with TLS", v.Redis.TLSURL)
				g.Row("  certificate", d.command("outputs -o json")+" | jq -r .ca")
			}
		}
		g.Row("stats", v.Stats.URL)
		g.Row("  user", v.Stats.Username)
		g.Row("  password", v.Stats.Password)
		if v.Instances.Page != "" {
			g.Row("page", v.Instances.Page)
		}
		if v.Instances.MrRedis != "" {
			g.Row("mr-redis", v.Instances.MrRedis)
		}
		for i, address := range v.API {
			g.Row(map[bool]string{true: "api", false: " "}[i == 0], address)
		}
		return g.Write(w)
	})
}

// publicOutputs returns the stack's outputs without internal ones. It contains passwords only if showSecrets is set.
func publicOutputs(stack string, o *stacks.Outputs, showSecrets bool) outputsView {
	secret := func(name string) string {
		if showSecrets {
			return o.Secrets[name]
		}
		return masked
	}
	v := outputsView{
		Stack:    stack,
		Endpoint: endpointView{Address: o.Endpoint.Address, Port: o.Endpoint.Port},
		Stats:    statsView{URL: o.StatsURL, Username: statsUser, Password: secret(api.SecretStats)},
		API:      []string{},
		CA:       o.CACert,
	}
	if o.Endpoint.Port > 0 {
		login := func(scheme string) string {
			return loginURL(scheme, o.Endpoint.Address, o.Endpoint.Port, o.Endpoint.Username, o.Secrets[api.SecretRedisApp], showSecrets)
		}
		v.Redis = &redisView{
			Address: o.Endpoint.Address, Port: o.Endpoint.Port, Username: o.Endpoint.Username, Password: secret(api.SecretRedisApp), URL: login("redis"),
		}
		if o.Endpoint.TLS != "" {
			v.Redis.TLSURL = login("rediss")
		}
		if o.Endpoint.TLS == api.TLSRequired {
			v.Redis.URL = v.Redis.TLSURL
		}
	}
	for _, address := range o.Controllers {
		v.API = append(v.API, "https://"+address)
	}
	return v
}

// loginURL returns the URL for clients of a Redis server. It contains the password only if show is set.
func loginURL(scheme, address string, port int, user, password string, show bool) string {
	u := url.URL{Scheme: scheme, Host: joinPort(address, port), User: url.UserPassword(user, password)}
	if show {
		return u.String()
	}
	return u.Redacted()
}

// openURL returns the address of something that needs no login, or "" if it is off.
func openURL(out *stacks.Outputs, port int) string {
	if port == 0 {
		return ""
	}
	return "http://" + joinPort(out.Endpoint.Address, port)
}

// joinPort returns host:port, or only the host if the port is 0.
func joinPort(host string, port int) string {
	if port == 0 {
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
