package fakeprovider

import (
	"context"
	"errors"
	"fmt"
	"slices"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/property"
)

// provider connects the engine with the schema and the world.
type provider struct {
	schema *schema
	world  *World // nil: only previews
	lookup func(key string) string
}

func (s *provider) plugin() p.Provider {
	return p.Provider{
		CheckConfig: s.checkConfig,
		Invoke:      s.invoke,
		Check:       s.check,
		Diff:        s.diff,
		Create:      s.create,
		Read:        s.read,
		Update:      s.update,
		Delete:      s.delete,
	}
}

// checkConfig accepts all credentials, regions and other settings. It ignores them.
func (*provider) checkConfig(_ context.Context, req p.CheckRequest) (p.CheckResponse, error) {
	return p.CheckResponse{Inputs: req.Inputs}, nil
}

func (s *provider) check(ctx context.Context, req p.CheckRequest) (p.CheckResponse, error) {
	resp := p.CheckResponse{Inputs: req.Inputs}
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return resp, err
	}
	found := r.check(req.Inputs)
	for _, failure := range found.failures {
		// Do not set the property of a failure. Pulumi would print its value, even if it is secret.
		resp.Failures = append(resp.Failures, p.CheckFailure{Reason: failure})
	}
	for _, doubt := range found.doubts {
		p.GetLogger(ctx).Warning(doubt)
	}
	return resp, nil
}

func (s *provider) diff(_ context.Context, req p.DiffRequest) (p.DiffResponse, error) {
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return p.DiffResponse{}, err
	}
	given := func(name string) bool { return !req.Inputs.Get(name).IsNull() }
	if len(r.NeedsRule) > 0 && !slices.ContainsFunc(r.NeedsRule, given) {
		return p.DiffResponse{}, errors.New("at least one rule must be specified")
	}
	d := r.diff(req.State, req.OldInputs, req.Inputs)
	for name, o := range r.Outputs {
		if o.Moves && len(d) > 0 && !moves(d) { // the real provider names a template's version also for a tag
			d[name] = p.PropertyDiff{Kind: p.Update}
		}
	}
	first := r.DeleteFirst == "always" || !req.Inputs.Get(r.DeleteFirst).IsNull()
	return p.DiffResponse{HasChanges: len(d) > 0, DeleteBeforeReplace: first && d.replaces(), DetailedDiff: d}, nil
}

func (s *provider) create(ctx context.Context, req p.CreateRequest) (p.CreateResponse, error) {
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return p.CreateResponse{}, err
	}
	if req.DryRun {
		return p.CreateResponse{Properties: r.planned(req.Properties)}, nil
	}
	if s.world == nil {
		return p.CreateResponse{}, s.previewsOnly("create", req.Urn)
	}
	t, err := s.world.create(r, req.Urn, req.Properties)
	if err == nil {
		t, err = s.world.watched("create", t)
	}
	if err == nil {
		err = s.world.answered(req.Urn)
	}
	return p.CreateResponse{ID: t.ID, Properties: t.Outputs}, s.report(ctx, err)
}

// read returns the current state of a resource. It does not add inputs that the cloud chose.
func (s *provider) read(_ context.Context, req p.ReadRequest) (p.ReadResponse, error) {
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return p.ReadResponse{}, err
	}
	if s.world == nil {
		return p.ReadResponse{ID: req.ID, Properties: req.Properties, Inputs: req.Inputs}, nil
	}
	token := string(req.Urn.Type())
	imports := req.Properties.Len() == 0 // as for real providers
	id := s.world.resolve(r, token, req.ID)
	if !imports {
		id = s.world.entries(r, token, req.ID, req.Properties)[0]
	}
	t, found := s.world.read(token, id)
	if !found || imports && r.NoImport {
		return p.ReadResponse{}, nil
	}
	inputs := r.returned(t.Inputs)
	if !imports {
		tags := inputs.Get("tags")
		inputs = refreshed(property.New(req.Inputs), property.New(inputs)).AsMap()
		if tags.IsMap() { // the next diff must see added tags, as that of a real provider does
			inputs = inputs.Set("tags", tags)
		}
	}
	return p.ReadResponse{ID: t.ID, Properties: t.Outputs, Inputs: inputs}, nil
}

func (s *provider) update(ctx context.Context, req p.UpdateRequest) (p.UpdateResponse, error) {
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return p.UpdateResponse{}, err
	}
	if req.DryRun {
		return p.UpdateResponse{Properties: r.updated(req.State, req.OldInputs, req.Inputs)}, nil
	}
	if s.world == nil {
		return p.UpdateResponse{}, s.previewsOnly("update", req.Urn)
	}
	id := s.world.entries(r, string(req.Urn.Type()), req.ID, req.State)[0]
	t, err := s.world.update(r, req.Urn, id, req.Inputs)
	if err == nil {
		t, err = s.world.watched("update", t)
	}
	return p.UpdateResponse{Properties: t.Outputs}, s.report(ctx, err)
}

func (s *provider) delete(ctx context.Context, req p.DeleteRequest) error {
	r, err := s.schema.resourceType(string(req.Urn.Type()))
	if err != nil {
		return err
	}
	if s.world == nil {
		return s.previewsOnly("delete", req.Urn)
	}
	if req.Timeout < r.Deletion {
		return s.report(ctx, fmt.Errorf("delete %s: timeout while waiting for it to shut down", req.ID))
	}
	token := string(req.Urn.Type())
	for _, id := range s.world.entries(r, token, req.ID, req.Properties) {
		if t, found := s.world.read(token, id); found {
			if _, err := s.world.watched("delete", t); err != nil {
				return s.report(ctx, err)
			}
		}
		if err := s.world.remove(r, req.Urn, id); err != nil {
			return s.report(ctx, err)
		}
	}
	return nil
}

// report returns an error of the world as real providers do: once in the log, with positions in their source code, and
// once as a list.
func (s *provider) report(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	p.GetLogger(ctx).Errorf("sdk-v2/provider2.go:572: sdk.helper_schema: %s: provider=%s@%s", err, s.schema.Provider, s.schema.Version)
	return fmt.Errorf("1 error occurred:\n\t* %w", err)
}

func (s *provider) previewsOnly(verb string, urn resource.URN) error {
	return fmt.Errorf("%s %s %s: the stand-in for %s only supports previews", verb, urn.Type(), urn.Name(), s.schema.Provider)
}

// nameFilter is the filter with the name of a machine image.
const nameFilter = "name"

// invoke answers the only lookup that devctl needs. Others need the real cloud.
func (s *provider) invoke(_ context.Context, req p.InvokeRequest) (p.InvokeResponse, error) {
	if string(req.Token) != s.schema.ImageLookup {
		return p.InvokeResponse{}, fmt.Errorf("the stand-in for %s cannot answer %s: it does not know what is in the cloud", s.schema.Provider, req.Token)
	}
	name, err := imageName(req.Args)
	if err != nil {
		return p.InvokeResponse{}, err
	}
	id := s.lookup(name)
	if id == "" {
		return p.InvokeResponse{}, errors.New("your query returned no results")
	}
	return p.InvokeResponse{Return: req.Args.Set("id", property.New(id)).Set("imageId", property.New(id)).Set("name", property.New(name))}, nil
}

// imageName returns the name of the requested image.
func imageName(args property.Map) (string, error) {
	if filters := args.Get("filters"); filters.IsArray() {
		for _, filter := range filters.AsArray().All {
			f := filter.AsMap()
			if f.Get("name").AsString() == nameFilter && f.Get("values").AsArray().Len() == 1 {
				return f.Get("values").AsArray().Get(0).AsString(), nil
			}
		}
	}
	return "", errors.New("look up an image: give exactly one value for the filter " + nameFilter)
}
