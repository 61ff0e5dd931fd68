package upcmd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/shellwords"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/proxy/gateway"
)

func NewTrustCommand(sess *session.Session) *cobra.Command {
	var undo bool
	cmd := &cobra.Command{
		Use:   "trust",
		Short: "Trust a local stack's CA, and resolve its hostnames on this machine",
		Long: `Adds the stack's CA to the system, Chrome and Firefox, or on macOS to the keychain. It also adds the stack's hostnames
to /etc/hosts, unless they end in .localhost. Run it as yourself: it uses sudo for the system's files. Run it again
after you add a hostname, or create the stack again.

This machine accepts the CA only for these hostnames, localhost, the names below them, and the stack's address. --undo
removes everything, also after the stack is gone.`,
		Example:     "  devctl trust\n  devctl trust --undo",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !undo {
				return runTrust(cmd.Context(), sess)
			}
			if err := sess.Trust.Set(cmd.Context(), host.Sites{Stack: sess.Global.Stack}); err != nil {
				return fmt.Errorf("remove the hosts and the CA of stack %q: %w", sess.Global.Stack, err)
			}
			sess.Say("This machine has neither the hosts nor the CA of stack %s.", sess.Global.Stack)
			if inWSL(sess) {
				sess.Say("To remove the CA from Windows too, delete \"devctl %s\" in certmgr.msc.", sess.Global.Stack)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "remove the stack's hosts and CA from this machine")
	return cmd
}

func runTrust(ctx context.Context, sess *session.Session) error {
	spec, out, err := sess.Standing(ctx)
	if err != nil {
		return err
	}
	if sess.Driver(spec.Provider).Host == nil {
		return fmt.Errorf("stack %q runs on a cloud, where its hosts have DNS records and their own certificates", spec.Stack)
	}
	c, err := sess.Connect(ctx)
	if err != nil {
		return err
	}
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}

	sites := apply.SitesOf(spec, out, st)
	if len(sites.Hosts) == 0 {
		return ops.WithNext(fmt.Errorf("no service of stack %q has a host", spec.Stack), "add x-devctl: {host: NAME.localhost} to a service, and run %s", "up")
	}
	if sites.CA, err = limitedCA(ctx, sess, sites, out.Endpoint.Address); err != nil {
		return err
	}
	warnOfWildcards(sess, st, sites.Address)

	switch err := sess.Trust.Set(ctx, sites); {
	case inWSL(sess) && (err == nil || errors.Is(err, host.ErrNoCertutil)):
		sess.Say("%s", windowsAdvice(sess.Trust.File(spec.Stack), sites))
		return nil
	case errors.Is(err, host.ErrNoCertutil):
		return ops.WithNext(fmt.Errorf("programs such as curl can open the hosts, but %w", err), "then run %s again", "trust")
	case err != nil:
		return fmt.Errorf("add the hosts and the CA of stack %q: %w", spec.Stack, err)
	}
	sess.Say("This machine now opens https://%s. Restart a browser that runs.", strings.Join(sites.Hosts, ", https://"))
	return nil
}

// warnOfWildcards names the wildcards whose names this machine cannot find.
func warnOfWildcards(sess *session.Session, st api.Status, address string) {
	for _, url := range st.URLs() {
		site, err := ingress.ParseSite(strings.TrimPrefix(url, "https://"))
		if err == nil && api.IsWildcard(site.Host) && !gateway.IsLocalhost(site.Host) {
			sess.Warnf("/etc/hosts cannot have %s: add each name there with %s, or use .localhost.", site.Host, address)
		}
	}
}

// limitedCA returns the stack's CA in a form that cannot vouch for other sites.
func limitedCA(ctx context.Context, sess *session.Session, sites host.Sites, endpoint string) (string, error) {
	address, err := netip.ParseAddr(endpoint)
	if err != nil {
		return "", err
	}
	ca, err := sess.Host.Authority(ctx, sites.Stack)
	if err != nil {
		return "", err
	}
	// The endpoint's certificate also names the loopback, and clients check all of its names.
	return ca.Limited(append([]string{"localhost"}, sites.Hosts...), []netip.Addr{address, gateway.Loopback}, sess.Now())
}

func inWSL(sess *session.Session) bool { return sess.Getenv("WSL_DISTRO_NAME") != "" }

// windowsAdvice says what browsers outside WSL need. They have their own certificates and names.
func windowsAdvice(file string, sites host.Sites) string {
	text := "Programs in WSL can now open the hosts. For browsers on Windows, also run:\n" +
		`  certutil.exe -user -addstore Root "$(wslpath -w ` + shellwords.Readable(file) + `)"`
	names := strings.Join(slices.DeleteFunc(slices.Clone(sites.Hosts), gateway.IsLocalhost), " ")
	switch {
	case names == "":
		return text
	case sites.Address == gateway.Loopback.String():
		return text + "\nThen add this line to " + `C:\Windows\System32\drivers\etc\hosts:` + "\n  " + sites.Address + " " + names
	}
	return text + "\nWindows only reaches hosts that end in .localhost, and not these: " + names
}

// remindOfTrust says that the names of a destroyed stack still hide those in DNS.
func remindOfTrust(sess *session.Session, stack string) {
	if sess.Trust.Knows(stack) {
		sess.Say("This machine still has the stack's hosts and CA: %s removes them.", sess.Command("trust --undo"))
	}
}
