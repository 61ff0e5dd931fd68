// Package drafts writes the files of new projects and stacks, for `devctl init` and `devctl stack init`.
package drafts

import (
	"bytes"
	"cmp"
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

	"devctl/internal/base/textfile"
	"devctl/internal/base/yamledit"
	"devctl/stacks"
)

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
	Spec *stacks.Spec
	// Model is the stack that it copies, or nil.
	Model *stacks.Spec
	// Offer is the port that could get the domain, because visitors cannot reach the app. It may be nil.
	Offer *AppPort

	project   *stacks.Project
	text      []byte
	overrides map[string][]byte
}

//go:embed app.yaml.tmpl
var appTemplate string

// New derives the files of a new stack. If its spec exists, the error is an *fs.PathError with fs.ErrExist.
func New(p *stacks.Project, r Request) (*Draft, error) {
	created, err := newStack(p, r.Dir, r.Stack, r.From)
	if err != nil {
		return nil, err
	}
	d := &Draft{Created: *created, project: p}
	if _, err := os.Lstat(d.File); err == nil {
		return nil, &fs.PathError{Op: "create", Path: d.File, Err: fs.ErrExist}
	}

	if r.App, err = r.App.withWebsite(r.Answers.Web, r.Stack); err != nil {
		return nil, err
	}
	if r.App, err = r.App.withManaged(r.Answers.Managed, r.Stack); err != nil {
		return nil, err
	}
	model, config, err := startOf(p, r)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(stacks.Providers(), r.From) {
		d.Model = model
	}
	if port, found := r.App.WebPort(r.Stack); found && r.Answers.Domain != "" {
		d.Offer = &port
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
	if model.Provider == stacks.ProviderAWS {
		nameUnusualZones(config)
	}

	if err := d.addApp(config, r.App); err != nil {
		return nil, err
	}
	return d, d.finish(config)
}

// startOf returns the spec that a new one starts from, and its mapping config.
func startOf(p *stacks.Project, r Request) (model *stacks.Spec, config *yaml.Node, err error) {
	text, err := textOf(p, r)
	if err != nil {
		return nil, nil, err
	}
	if model, err = stacks.Parse(p.SpecFile(r.From), text, r.From); err != nil {
		return nil, nil, err
	}

	var document yaml.Node
	text, _ = textfile.Decode(text) // Parse has checked it
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, nil, fmt.Errorf("copy the spec of %s: %w", r.From, err)
	}
	return model, yamledit.Entry(document.Content[0], "config"), nil
}

func textOf(p *stacks.Project, r Request) ([]byte, error) {
	if names, _ := p.Stacks(); slices.Contains(names, r.From) && !slices.Contains(stacks.Providers(), r.From) {
		return p.SpecText(r.From)
	}
	example, text, err := stacks.Example(r.From)
	if err != nil || len(r.App.Parts) == 0 && r.Preset == "" {
		return text, err
	}

	r.App.Redis = r.App.Redis && !example.MainsWork()
	r.App.Volumes = r.App.Volumes || len(r.App.Parts) == 0 // its services come later, and most have data
	values := struct {
		*stacks.Spec
		App                 App
		Cloud, Hosts, Small bool
	}{
		Spec:  example,
		App:   r.App,
		Cloud: example.Facts().Rented,
		Hosts: len(r.App.hosts()) > 0,
		Small: r.preset(example) == PresetSmall && !r.App.Redis,
	}

	var derived bytes.Buffer
	if err := template.Must(template.New("spec").Parse(appTemplate)).Execute(&derived, values); err != nil {
		return nil, fmt.Errorf("write a spec for %s: %w", r.From, err)
	}
	return derived.Bytes(), nil
}

// separate changes what two stacks cannot share.
func (d *Draft) separate(config *yaml.Node, model *stacks.Spec, r Request) error {
	d.CIDR = r.Answers.CIDR
	if d.CIDR == "" {
		network, err := d.network(model, r.Taken)
		if err != nil {
			return err
		}
		d.CIDR = network.String()
	}

	d.Domain = cmp.Or(r.Answers.Domain, d.Stack+".devctl.test")
	if model.Facts().Remote {
		d.Domain = cmp.Or(r.Answers.Domain, d.Stack+"."+cmp.Or(model.DigitalOcean.HostedZone, stacks.ExampleDomain))
	}

	if model.Facts().OwnBucket {
		yamledit.SetKey(config, "devctl:"+model.Provider+".bucket", newBucket(d.Stack))
	}
	yamledit.SetKey(config, "devctl:network.cidr", d.CIDR)
	yamledit.SetKey(config, "devctl:domain", d.Domain)
	yamledit.RemoveKey(config, "devctl:endpoint.address")
	yamledit.RemoveKey(config, "devctl:digitalocean.project")
	if model.Provider == stacks.ProviderDigitalOcean && r.Answers.Backups == "" { // main nodes can delete all in their bucket
		yamledit.RemoveKey(config, "devctl:backups")
	}

	for _, path := range []string{"devctl:console.host", "devctl:login.host"} {
		if model.Has(path) {
			host := yamledit.Entry(config, strings.Split(path, ".")...)
			yamledit.Set(host, prefixOf(host.Value, []string{host.Value, model.Domain}, model.Domain)+d.Domain)
		}
	}
	return nil
}

func (d *Draft) network(model *stacks.Spec, taken []netip.Prefix) (netip.Prefix, error) {
	if model.Facts().Remote {
		return freeNetwork(d.project, d.Stack, model)
	}
	return localNetwork(d.project, d.Stack, taken)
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
		if _, err := os.Stat(own); err != nil {
			text, urls := app.override(part, d.Stack, d.Domain)
			if d.Offer != nil && slices.Contains(part.Ports, *d.Offer) {
				text = append(text, offerText(*d.Offer, len(part.managed) == 0)...)
			}
			d.overrides[own] = text
			d.URLs = append(d.URLs, urls...)
		}
	}

	d.Overrides = slices.Sorted(maps.Keys(d.overrides))
	yamledit.SetKey(config, "devctl:services", slices.Compact(items))
	yamledit.SetKey(config, "devctl:envFile", stacks.OwnEnvFile(d.Stack))
	return nil
}

// finish checks the spec, and lists what is missing.
func (d *Draft) finish(config *yaml.Node) (err error) {
	root := &yaml.Node{Kind: yaml.MappingNode, HeadComment: "The stack " + d.Stack + ", created by `devctl stack init`.\n" +
		"`devctl config schema` describes every key, `devctl config check` checks this file."}
	*yamledit.Entry(root, "config") = *config
	d.text = yamledit.Encode(root)

	d.Spec, err = stacks.Parse(d.File, d.text, d.Stack)
	if wrong, ok := errors.AsType[*stacks.SpecError](err); ok { // the file with these lines does not exist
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

	for _, p := range d.Spec.Placeholders() {
		d.Edit = append(d.Edit, EditedNext{Key: p.Path, Line: p.Line, Doc: p.Message})
	}
	if len(d.Spec.Servers) > 0 && d.Spec.State.Backend == "" { // they keep a copy of the state
		d.suggest("devctl:state.backend", "s3://BUCKET?region=REGION&endpoint=https://HOST&s3ForcePathStyle=true",
			"CI needs it; use another bucket than for the backups")
	}
	return nil
}

// suggest adds a missing key as a comment.
func (d *Draft) suggest(path, value, why string) {
	outer, inner, _ := strings.Cut(path, ".")
	line := fmt.Appendf(nil, "  # %s: {%s: %q}\n", outer, inner, value)
	d.text = append(bytes.ReplaceAll(d.text, line, nil), line...) // a copied spec may have it
	d.Edit = append(d.Edit, EditedNext{Key: path, Line: bytes.Count(d.text, []byte("\n")), Doc: why, Optional: true})
}

// Warnings says what the app uses and the new stack cannot have, and which servers clients may not reach.
func (d *Draft) Warnings(app App) []string {
	all := tailnetWarnings(d.Spec.Servers)
	if app.Redis && len(d.Spec.Servers) > 0 {
		all = append(all, "your own servers run no Redis Cluster. Services can use Redis servers: see `devctl docs redis`.")
	}
	return all
}

// Unwritten returns the text of the override files that Write creates, by their real paths.
func (d *Draft) Unwritten() map[string][]byte { return d.overrides }

// Write writes the files, the spec last, so that a command that has failed can run again. It overwrites none.
func (d *Draft) Write() error {
	if err := checkRoom(d.project, filepath.Dir(d.Project)); err != nil {
		return err
	}

	for _, file := range d.Overrides {
		if err := writeNew(file, d.overrides[file]); err != nil {
			return err
		}
	}
	if len(d.Spec.Services) == 0 {
		if err := d.keepBuiltIn(d.project); err != nil {
			return err
		}
	}
	return d.write(d.project, d.text)
}
