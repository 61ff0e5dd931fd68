package stacks

import (
	"bytes"
	"cmp"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/base/textfile"
)

// Answers are what only the user knows about a new stack. Each can be empty.
type Answers struct {
	Region, Domain string
	Servers        []Server
	Architecture   string // of the Servers
	HostedZone     string
	SSHKeys        []string
	AdminCIDRs     []string
	Backups        string   // a bucket; for servers, its URL
	State          string   // a bucket, or the URL of a backend
	Alarms         []string // some of URLReceivers
}

// Request describes a new stack.
type Request struct {
	Dir, Stack string
	From       string // a provider, or a stack to copy
	App        App    // without parts and a preset, a provider's stack is its example
	Answers    Answers
	Preset     Preset         // optional
	Taken      []netip.Prefix // networks of this machine
}

// Draft is a new stack whose files are not written yet.
type Draft struct {
	Created
	Spec *Spec

	project   *Project
	text      []byte
	overrides map[string][]byte
}

//go:embed app.yaml.tmpl
var appTemplate string

// Draft derives the files of a new stack. If its spec exists, the error is an *fs.PathError with fs.ErrExist.
func (p *Project) Draft(r Request) (*Draft, error) {
	if message := checkStackName(r.Stack); message != "" {
		return nil, errors.New(message)
	}
	d := &Draft{Created: Created{Stack: r.Stack, From: r.From, File: p.file(r.Stack)}, project: p}
	if p.Root == "" {
		d.Project, d.File = filepath.Join(r.Dir, projectFile), filepath.Join(r.Dir, "stacks", fileName(r.Stack))
	}
	if _, err := os.Lstat(d.File); err == nil {
		return nil, &fs.PathError{Op: "create", Path: d.File, Err: fs.ErrExist}
	}
	model, config, err := p.startOf(r)
	if err != nil {
		return nil, err
	}
	if err := d.separate(config, model, r); err != nil {
		return nil, err
	}
	if err := r.setServers(config, model); err != nil {
		return nil, err
	}
	if err := r.Answers.apply(config, model); err != nil {
		return nil, err
	}
	if model.Facts().Rented {
		nameBuckets(config, model, r)
	}
	if preset := r.preset(model); preset != "" {
		if err := preset.apply(config, model); err != nil {
			return nil, err
		}
	}
	if model.Provider == ProviderAWS {
		nameUnusualZones(config)
	}
	if err := d.addApp(config, r.App); err != nil {
		return nil, err
	}
	return d, d.finish(config)
}

// startOf returns the spec that a new one starts from, and its mapping config.
func (p *Project) startOf(r Request) (model *Spec, config *yaml.Node, err error) {
	text, err := p.textOf(r)
	if err != nil {
		return nil, nil, err
	}
	if model, err = Parse(p.file(r.From), text, r.From); err != nil {
		return nil, nil, err
	}
	var document yaml.Node
	text, _ = textfile.Decode(text) // Parse has checked it
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, nil, err
	}
	return model, entry(document.Content[0], "config"), nil
}

func (p *Project) textOf(r Request) ([]byte, error) {
	if names, _ := p.Stacks(); slices.Contains(names, r.From) && !slices.Contains(Providers(), r.From) {
		return p.read(r.From)
	}
	example, text, err := exampleOf(r.From)
	if err != nil || len(r.App.Parts) == 0 && r.Preset == "" {
		return text, err
	}
	r.App.Redis = r.App.Redis && !example.MainsWork()
	r.App.Volumes = r.App.Volumes || len(r.App.Parts) == 0 // its services come later, and most have data
	var derived bytes.Buffer
	err = template.Must(template.New("spec").Parse(appTemplate)).Execute(&derived, struct {
		*Spec
		App                 App
		Cloud, Hosts, Small bool
	}{example, r.App, example.Facts().Rented, len(r.App.hosts()) > 0, r.preset(example) == PresetSmall && !r.App.Redis})
	return derived.Bytes(), err
}

// separate changes what two stacks cannot share.
func (d *Draft) separate(config *yaml.Node, model *Spec, r Request) error {
	network, err := d.network(model, r.Taken)
	if err != nil {
		return err
	}
	d.CIDR, d.Domain = network.String(), cmp.Or(r.Answers.Domain, d.Stack+".devctl.test")
	if model.Facts().Remote {
		d.Domain = cmp.Or(r.Answers.Domain, d.Stack+"."+cmp.Or(model.DigitalOcean.HostedZone, exampleDomain))
	}
	if model.Facts().OwnBucket {
		setKey(config, namespace+model.Provider+".bucket", newBucket(d.Stack))
	}
	setKey(config, "devctl:network.cidr", d.CIDR)
	setKey(config, "devctl:domain", d.Domain)
	removeKey(config, "devctl:endpoint.address")
	removeKey(config, "devctl:digitalocean.project")
	if model.Provider == ProviderDigitalOcean && r.Answers.Backups == "" { // main nodes can delete all in their bucket
		removeKey(config, "devctl:backups")
	}
	for _, path := range []string{"devctl:console.host", "devctl:login.host"} {
		if model.source.has(path) {
			host := entry(config, strings.Split(path, ".")...)
			setNode(host, prefixOf(host.Value, []string{host.Value, model.Domain}, model.Domain)+d.Domain)
		}
	}
	return nil
}

func (d *Draft) network(model *Spec, taken []netip.Prefix) (netip.Prefix, error) {
	if model.Facts().Remote {
		return d.project.freeNetwork(d.Stack, model)
	}
	others, err := d.project.networksBeside(d.Stack)
	if err != nil {
		return netip.Prefix{}, err
	}
	return networkFor(d.Stack, slices.Concat(taken, others))
}

// newBucket returns a name for a stack's own bucket. The default depends on the domain, so a new domain would replace
// the bucket. The names of all accounts share one namespace, so part of it is random.
func newBucket(stack string) string {
	return api.ResourceName(stack, strings.ToLower(rand.Text()[:components.HashLength]))
}

// nameBuckets gives a cloud stack the buckets that neither the answers nor a copied spec name. On AWS, a state in a new
// bucket gets a KMS key.
func nameBuckets(config *yaml.Node, model *Spec, r Request) {
	own := entry(config, namespace+model.Provider, "bucket").Value
	if entry(config, "devctl:backups", "bucket").Value == "" {
		setKey(config, backupsBucket, bucketNextTo(own, "backups"))
	}

	region, _ := model.Bucket()
	region = cmp.Or(r.Answers.Region, region)
	state := r.Answers.State
	if state == "" && model.State.Backend == "" {
		state = bucketNextTo(own, "state")
		setKey(config, stateBackendKey, backendURL(model.Provider, region, state))
	}
	if model.Provider == ProviderAWS && state != "" && !strings.Contains(state, "://") {
		setKey(config, "devctl:state.secrets", "awskms://alias/"+api.ResourceName(r.Stack)+"?region="+region)
	}
}

func (a Answers) apply(config *yaml.Node, model *Spec) error {
	if !model.Facts().Rented && a.Region+a.HostedZone != "" {
		return errors.New("a " + model.Provider + " stack has no region and no hosted zone")
	}
	region, _ := model.Bucket()
	if a.Region != "" && a.Region != region {
		region = a.Region
		removeKey(config, "devctl:network.zones")
		removeKey(config, "devctl:backups") // its bucket is in the old region
	}
	setKey(config, namespace+model.Provider+".region", a.Region)
	setKey(config, namespace+model.Provider+".hostedZone", a.HostedZone)
	setKey(config, "devctl:sshKeys", a.SSHKeys)
	setKey(config, "devctl:adminCidrs", a.AdminCIDRs)
	if slices.Contains(model.Endpoint.ClientCIDRs, exampleClients) {
		// An admin without a fixed address does not want to open the databases too.
		fixed := slices.DeleteFunc(slices.Clone(a.AdminCIDRs), func(cidr string) bool { return cidr == "0.0.0.0/0" })
		setNode(entry(config, "devctl:endpoint", "clientCidrs"), fixed)
	}
	if err := setBackups(config, model, a.Backups); err != nil {
		return err
	}
	setKey(config, stateBackendKey, backendURL(model.Provider, region, a.State))
	return setReceivers(config, a.Alarms)
}

// backendURL returns the URL for the name of a bucket. It returns other values as they are.
func backendURL(provider, region, state string) string {
	switch {
	case state == "" || strings.Contains(state, "://") || !facts.For(provider).Rented:
		return state
	case provider == ProviderDigitalOcean:
		return fmt.Sprintf("s3://%s?region=%s&endpoint=https://%[2]s.digitaloceanspaces.com", state, region)
	}
	return fmt.Sprintf("s3://%s?region=%s", state, region)
}

// addApp names the app's files in the spec. An override file that exists is used as it is.
func (d *Draft) addApp(config *yaml.Node, app App) error {
	if len(app.Parts) == 0 {
		return nil
	}
	stackDir, err := physical(filepath.Dir(d.File))
	if errors.Is(err, fs.ErrNotExist) {
		stackDir, err = physical(filepath.Dir(filepath.Dir(d.File)))
		stackDir = filepath.Join(stackDir, filepath.Base(filepath.Dir(d.File)))
	}
	if err != nil {
		return err
	}
	var items []string
	d.overrides = map[string][]byte{}
	for _, part := range app.Parts {
		own := part.overrideFile(d.Stack)
		for _, file := range append(slices.Clone(part.Files), own) {
			items = append(items, part.item(stackDir, file))
		}
		if !isFile(own) {
			text, urls := app.override(part, d.Stack, d.Domain)
			d.overrides[own], d.URLs = text, append(d.URLs, urls...)
		}
	}
	d.Overrides = slices.Sorted(maps.Keys(d.overrides))
	setKey(config, "devctl:services", slices.Compact(items))
	setKey(config, envFileKey.path, ownEnvFile(d.Stack))
	return nil
}

// finish checks the spec, and lists what is missing.
func (d *Draft) finish(config *yaml.Node) (err error) {
	root := &yaml.Node{Kind: yaml.MappingNode, HeadComment: "The stack " + d.Stack + ", created by `devctl stack init`.\n" +
		"`devctl config schema` describes every key, `devctl config check` checks this file."}
	*entry(root, "config") = *config
	d.text = encodeYAML(root)
	d.Spec, err = Parse(d.File, d.text, d.Stack)
	if wrong, ok := errors.AsType[*SpecError](err); ok { // the file with these lines does not exist
		var all []error
		for _, p := range wrong.Problems {
			all = append(all, errors.New(p.Path+" "+p.Message))
		}
		return errors.Join(all...)
	}
	if err != nil {
		return err
	}
	if shared := d.Spec.StateAmongBackups(); len(shared) > 0 {
		return errors.New(shared[0].Path + " " + shared[0].Message)
	}
	d.Edit = []EditedNext{}
	for _, p := range append(d.Spec.exampleDomain(), d.Spec.ExampleValues()...) {
		d.Edit = append(d.Edit, EditedNext{Key: p.Path, Line: p.Line, Doc: p.Message})
	}
	if len(d.Spec.Servers) > 0 && d.Spec.State.Backend == "" { // they keep a copy of the state
		d.suggest(stateBackendKey, "s3://BUCKET?region=REGION&endpoint=https://HOST&s3ForcePathStyle=true",
			"CI needs it; use another bucket than for the backups")
	}
	return nil
}

// suggest adds a missing key as a comment.
func (d *Draft) suggest(path, value, why string) {
	outer, inner := parent(path)
	line := fmt.Appendf(nil, "  # %s: {%s: %q}\n", outer, inner, value)
	d.text = append(bytes.ReplaceAll(d.text, line, nil), line...) // a copied spec may have it
	d.Edit = append(d.Edit, EditedNext{Key: path, Line: bytes.Count(d.text, []byte("\n")), Doc: why, Optional: true})
}

// Warnings says what the app uses and the new stack cannot have, and which servers clients may not reach.
func (d *Draft) Warnings(app App) []string {
	all := d.Spec.Servers.tailnetWarnings()
	if app.Redis && len(d.Spec.Servers) > 0 {
		all = append(all, "your own servers run no Redis Cluster. Services can use Redis servers: see `devctl docs redis`.")
	}
	return all
}

// Write writes the files, the spec last, so that a command that has failed can run again. It overwrites none.
func (d *Draft) Write() error {
	if err := d.project.checkRoom(filepath.Dir(d.Project)); err != nil {
		return err
	}
	for _, file := range d.Overrides {
		if err := writeNew(file, d.overrides[file]); err != nil {
			return err
		}
	}
	if d.Project != "" && len(d.Spec.Services) == 0 {
		if err := d.project.copyLocal(d.Stack, filepath.Dir(d.File)); err != nil {
			return err
		}
	}
	if d.Project != "" {
		if err := d.project.writeProject(d.Project); err != nil {
			return err
		}
	}
	return writeNew(d.File, d.text)
}
