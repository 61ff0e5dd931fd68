package stackcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/api/sshkeys"
	"devctl/internal/base/textfile"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// question is a value of a new stack that only the user knows. A flag or a prompt answers it.
type question struct {
	flag, usage string
	prompt      string // empty if only the flag sets it
	key         string // of the spec; the prompt is skipped if a copied stack has a value
	onServers   string // the prompt for the user's own servers; empty if they need no answer
	set         func(a *drafts.Answers, value string) error
}

func text(field func(*drafts.Answers) *string) func(*drafts.Answers, string) error {
	return func(a *drafts.Answers, value string) error {
		*field(a) = value
		return nil
	}
}

var questions = []question{
	{flag: "server", usage: "your own server, as `USER@HOST` or an alias of ssh; repeatable", set: addServer},
	{flag: "region", usage: "`REGION` of the cloud", prompt: "Region",
		set: text(func(a *drafts.Answers) *string { return &a.Region })},
	{flag: "domain", usage: "`DOMAIN` for the hosts of services", prompt: "Domain of the app", key: "devctl:domain",
		onServers: "Domain of the app",
		set:       text(func(a *drafts.Answers) *string { return &a.Domain })},
	{flag: "web", usage: "`SERVICE:PORT` that gets the domain, if no service has a host", set: setWeb},
	{flag: "managed", usage: "`SERVICES` with a database that managed ones replace, separated by commas", set: addManaged},
	{flag: "hosted-zone", usage: "create DNS records in this `ZONE` of the cloud",
		set: text(func(a *drafts.Answers) *string { return &a.HostedZone })},
	{flag: "cidr", usage: "`RANGE` of the stack's network, such as 10.60.0.0/16; a later change loses the data",
		set: text(func(a *drafts.Answers) *string { return &a.CIDR })},
	{flag: "architecture", usage: "`CPU` of the machines on a cloud: amd64 or arm64",
		set: text(func(a *drafts.Answers) *string { return &a.Architecture })},
	{flag: "ssh-key", usage: "`FILE` with public SSH keys; repeatable", prompt: "File with your public SSH key",
		key: "devctl:sshKeys", set: addKeys},
	{flag: "admin-cidr", usage: "address or `RANGE` that can use SSH; repeatable", key: "devctl:adminCidrs",
		prompt: "Your public address or range, for SSH", set: addRanges},
	{flag: "backups", usage: "your `BUCKET` for backups; for servers, https://HOST/BUCKET",
		key: "devctl:backups.bucket", onServers: "Bucket for backups, as https://HOST/BUCKET",
		set: text(func(a *drafts.Answers) *string { return &a.Backups })},
	{flag: "alarms", usage: "turn on monitoring, with this `RECEIVER`: chat, webhook or ping; repeatable",
		onServers: "Where alarms go, chat or webhook (monitoring takes up to 700 MiB of memory)", set: addReceivers},
	{flag: "state", usage: "your `BUCKET` for the shared state, or the URL of a backend", key: "devctl:state.backend",
		set: text(func(a *drafts.Answers) *string { return &a.State })},
}

func addServer(a *drafts.Answers, target string) error {
	a.Servers = append(a.Servers, stacks.Server{SSH: target})
	return nil
}

// none declines an offer.
const none = "none"

func setWeb(a *drafts.Answers, port string) error {
	if port != none {
		a.Web = port
	}
	return nil
}

func addManaged(a *drafts.Answers, list string) error {
	if list != none {
		a.Managed = slices.Concat(a.Managed, strings.Fields(strings.ReplaceAll(list, ",", " ")))
	}
	return nil
}

func addReceivers(a *drafts.Answers, list string) error {
	a.Alarms = slices.Concat(a.Alarms, strings.Fields(strings.ReplaceAll(list, ",", " ")))
	return nil
}

// resolve adds the addresses of servers that are given by name.
func resolve(ctx context.Context, servers []stacks.Server) (err error) {
	for i, s := range servers {
		if s.AddressInSSH() != "" {
			continue
		}
		if servers[i].Address, err = (shell.Host{Target: s.SSH}).Address(ctx); err != nil {
			return fmt.Errorf("--server: %w", err)
		}
	}
	return nil
}

func addKeys(a *drafts.Answers, file string) error {
	content, err := textfile.HeadOf(file)
	if err != nil {
		return err
	}
	keys, err := sshkeys.Parse(string(content))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	a.SSHKeys = append(a.SSHKeys, strings.Split(strings.TrimSpace(keys), "\n")...)
	return nil
}

func addRanges(a *drafts.Answers, list string) error {
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		if address, err := netip.ParseAddr(item); err == nil && address.Is4() {
			item += "/32"
		}
		a.AdminCIDRs = append(a.AdminCIDRs, item)
	}
	return nil
}

// answersOf returns the answers in the flags, and reports whether there are any.
func answersOf(cmd *cobra.Command) (a drafts.Answers, given bool, err error) {
	for _, q := range questions {
		values, _ := cmd.Flags().GetStringArray(q.flag) // the command has defined it
		for _, value := range values {
			given = true
			if err := q.set(&a, value); err != nil {
				return a, given, fmt.Errorf("--%s: %w", q.flag, err)
			}
		}
	}
	return a, given, resolve(cmd.Context(), a.Servers)
}

// interview completes the draft of a stack on the terminal.
type interview struct {
	sess           *session.Session
	project        *stacks.Project
	request        drafts.Request
	draft          *drafts.Draft
	secrets        []stacks.SecretValue // that it has asked for; a value is empty if the user had none
	offered        bool                 // it has asked for the website
	offeredManaged bool
	given          given
}

// askSpec asks for the spec, for the website and for the databases.
func (i *interview) askSpec(cmd *cobra.Command) error {
	if err := i.run(cmd); err != nil {
		return err
	}
	if err := i.askWebsite(cmd); err != nil {
		return err
	}
	return i.askManaged(cmd)
}

func (i *interview) run(cmd *cobra.Command) error {
	i.sess.Say("Press Enter to take the value in brackets, or to fill in the value later.")
	if len(i.draft.Spec.Servers) > 0 {
		return i.runForServers(cmd)
	}
	copied := !slices.Contains(stacks.Providers(), i.request.From)
	for _, q := range questions {
		missing := slices.ContainsFunc(i.draft.Edit, func(e drafts.EditedNext) bool { return e.Key == q.key })
		if q.prompt == "" || cmd.Flags().Changed(q.flag) || copied && !missing {
			continue
		}
		if err := i.ask(cmd.Context(), q); err != nil {
			return err
		}
	}
	return nil
}

// askWebsite offers the domain to an app that visitors could not reach.
func (i *interview) askWebsite(cmd *cobra.Command) error {
	if i.draft.Offer == nil || cmd.Flags().Changed("web") {
		return nil
	}
	i.offered = true
	prompt := fmt.Sprintf("Service and port that everybody reaches at https://%s, or %s", i.draft.Domain, none)
	return i.ask(cmd.Context(), question{flag: "web", prompt: prompt, set: setWeb})
}

// askManaged offers managed databases in place of the app's own.
func (i *interview) askManaged(cmd *cobra.Command) error {
	if len(i.request.App.Replaceable(i.request.Stack)) == 0 || cmd.Flags().Changed("managed") {
		return nil
	}
	i.offeredManaged = true
	prompt := "Services that managed databases with failover replace, or " + none
	return i.ask(cmd.Context(), question{flag: "managed", prompt: prompt, set: addManaged})
}

// ask repeats a question until the spec is valid with the answer.
func (i *interview) ask(ctx context.Context, q question) error {
	usual := i.usual(ctx, q)
	if usual != "" {
		q.prompt += " [" + usual + "]"
	}
	for {
		answer, err := i.sess.Prompt().Ask(ctx, q.prompt+": ")
		answer = cmp.Or(answer, usual)
		if err != nil || answer == "" {
			return err
		}
		if rest, found := strings.CutPrefix(answer, "~/"); found {
			answer = filepath.Join(i.sess.Getenv("HOME"), rest)
		}
		if err = i.try(q, answer); err == nil {
			return nil
		}
		fmt.Fprintln(i.sess.Streams.Err, i.sess.ErrStyle().Bad(err.Error()))
	}
}

func (i *interview) try(q question, answer string) error {
	request := i.request
	if err := q.set(&request.Answers, answer); err != nil {
		return err
	}
	draft, err := drafts.New(i.project, request)
	if err == nil {
		i.request, i.draft = request, draft
	}
	return err
}

// usual returns the answer that Enter gives, or "".
func (i *interview) usual(ctx context.Context, q question) string {
	switch q.flag {
	case "region":
		region, _ := i.draft.Spec.Bucket()
		if own := i.sess.Driver(i.draft.Spec.Provider).UsualRegion; own != nil { // a new account may allow no other
			region = cmp.Or(own(ctx, i.sess.Getenv), region)
		}
		return region
	case "web":
		return i.draft.Offer.String()
	case "managed":
		return strings.Join(i.request.App.Replaceable(i.request.Stack), ",")
	case "ssh-key":
		files, _ := filepath.Glob(filepath.Join(i.sess.Getenv("HOME"), ".ssh", "id_*.pub")) // there may be none
		return cmp.Or(files...)
	}
	return ""
}
