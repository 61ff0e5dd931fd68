package fakeprovider

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/base/lists"
)

// World is a simulated cloud in memory. Like a real one, it does not know stacks or states. It finds resources by ID,
// refuses names that are taken, and does not delete resources that others refer to. It is safe for concurrent use.
type World struct {
	mu     sync.Mutex
	things []*Thing
	made   map[string]int // number of creations by URN: part of the seed for IDs
	faults []*fault
	calls  []string
	lost   map[string]func() error        // answers to creations, by type
	first  func(token, name string) error // see AnswerFirst
	seen   map[resource.URN]bool          // resources that got this answer
	watch  func(verb string, t *Thing) error
}

// Thing is a resource that exists in a World.
type Thing struct {
	Type    string // for example aws:ec2/vpc:Vpc
	Name    string // the name in the program
	ID      string
	Inputs  property.Map
	Outputs property.Map

	version int
}

type fault struct {
	call    string // for example "create aws:ec2/vpc:Vpc"
	after   int    // number of calls that succeed first
	message string
}

// NewWorld returns an empty world.
func NewWorld() *World { return &World{made: map[string]int{}, lost: map[string]func() error{}} }

// Fail makes the n-th call of a kind fail once, counted from now and starting at 1. A kind is a verb (create, update,
// delete) and a type token.
func (w *World) Fail(verb, token string, n int, message string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = append(w.faults, &fault{call: verb + " " + token, after: n - 1, message: message})
}

// Answer replaces the answer to the next creation of a type. The resource exists when answer is called. If answer returns
// an error, the engine does not learn about the resource. It can also kill the engine.
func (w *World) Answer(token string, answer func() error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost[token] = answer
}

// AnswerFirst is Answer for the next creation of each resource. It gets the type and the name. nil turns it off.
func (w *World) AnswerFirst(answer func(token, name string) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.first, w.seen = answer, map[resource.URN]bool{}
}

// answered returns the error that answers a successful creation, or nil.
func (w *World) answered(urn resource.URN) error {
	token := string(urn.Type())
	w.mu.Lock()
	answer := w.lost[token]
	delete(w.lost, token)
	if first := w.first; answer == nil && first != nil && !w.seen[urn] {
		answer, w.seen[urn] = func() error { return first(token, urn.Name()) }, true
	}
	w.mu.Unlock()
	if answer == nil {
		return nil
	}
	return answer()
}

// Watch lets a function act on resources after a "create" or an "update", and before a "delete". It may change their outputs, and the
// ID of a new one. Its error fails the call. Call Watch before the first run.
func (w *World) Watch(watch func(verb string, t *Thing) error) { w.watch = watch }

// watched passes a resource to the function from Watch, and keeps its changes.
func (w *World) watched(verb string, t Thing) (Thing, error) {
	if w.watch == nil {
		return t, nil
	}
	id := t.ID
	err := w.watch(verb, &t)
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := w.find(t.Type, id); i >= 0 {
		w.things[i].ID, w.things[i].Outputs = t.ID, t.Outputs
	}
	return t, err
}

// Add creates a resource without the engine's knowledge.
func (w *World) Add(t Thing) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.things = append(w.things, &t)
}

// Lose deletes a resource without the engine's knowledge. It reports whether it existed.
func (w *World) Lose(token, name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := len(w.things)
	w.things = slices.DeleteFunc(w.things, func(t *Thing) bool { return t.Type == token && t.Name == name })
	return len(w.things) < before
}

// Delete is Lose for the resource with this ID. Others may have the same name.
func (w *World) Delete(token, id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.things = slices.DeleteFunc(w.things, func(t *Thing) bool { return t.Type == token && t.ID == id })
}

// Change changes a property of a resource without the engine's knowledge. It reports whether the resource exists.
func (w *World) Change(token, name, changed string, value property.Value) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.things {
		if t.Type == token && t.Name == name {
			if _, given := t.Inputs.GetOk(changed); given {
				t.Inputs = t.Inputs.Set(changed, value)
			}
			t.Outputs = t.Outputs.Set(changed, value)
			return true
		}
	}
	return false
}

// Things returns all existing resources, sorted by type and name.
func (w *World) Things() []Thing {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := lists.Map(w.things, func(t *Thing) Thing { return *t })
	slices.SortFunc(all, func(a, b Thing) int { return strings.Compare(a.Type+" "+a.Name, b.Type+" "+b.Name) })
	return all
}

// Calls returns the calls since the last time, in order: "create aws:ec2/vpc:Vpc prod".
func (w *World) Calls() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	calls := w.calls
	w.calls = nil
	return calls
}

// begin records a call. It returns an error if the call must fail.
func (w *World) begin(verb, token, name string) error {
	call := verb + " " + token
	for i, f := range w.faults {
		if f.call != call {
			continue
		}
		if f.after == 0 {
			w.faults = slices.Delete(w.faults, i, i+1)
			return fmt.Errorf("%s", f.message)
		}
		f.after--
	}
	w.calls = append(w.calls, call+" "+name)
	return nil
}

// find returns the index of a resource, or -1.
func (w *World) find(token, id string) int {
	return slices.IndexFunc(w.things, func(t *Thing) bool { return t.Type == token && t.ID == id })
}

// findImport is find for the ID that imports a resource.
func (w *World) findImport(r *resourceType, token, id string) int {
	return slices.IndexFunc(w.things, func(t *Thing) bool { return t.Type == token && r.importID(t) == id })
}

// resolve returns the ID of the resource that id imports, or "".
func (w *World) resolve(r *resourceType, token, id string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := w.findImport(r, token, id); i >= 0 {
		return w.things[i].ID
	}
	return ""
}

// entries returns the IDs of what a saved resource stands for, see resourceType.Each. That of a missing entry is "".
func (w *World) entries(r *resourceType, token, id string, saved property.Map) (ids []string) {
	list := saved.Get(r.Each)
	if !list.IsArray() || list.AsArray().Len() == 0 {
		return []string{id}
	}
	for _, element := range list.AsArray().All {
		entry := saved.Set(r.Each, property.New([]property.Value{element})).Delete(r.Inputs[r.Each].Conflicts...)
		ids = append(ids, w.resolve(r, token, r.importID(&Thing{Inputs: entry})))
	}
	return ids
}

func (w *World) create(r *resourceType, urn resource.URN, inputs property.Map) (Thing, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	token, name := string(urn.Type()), urn.Name()
	for _, t := range w.things {
		if r.Idempotent && t.Type == token && t.Name == name && len(r.diff(t.Outputs, t.Inputs, inputs)) == 0 {
			return *t, nil
		}
	}
	if taken := slices.ContainsFunc(w.things, func(t *Thing) bool { return t.Type == token && r.clash(t.Inputs, inputs) }); taken {
		return Thing{}, fmt.Errorf("there is another %s with the same %s", token, strings.Join(r.Unique, " and "))
	}
	urn = resource.NewURN(urn.Stack(), urn.Project(), "", urn.Type(), name) // IDs do not depend on parents
	seed := fmt.Sprintf("%s %d", urn, w.made[string(urn)])
	t := &Thing{Type: token, Name: name, Inputs: inputs, version: 1}
	t.ID = expand(r.ID, seed, "", inputs)
	if w.findImport(r, token, r.importID(t)) >= 0 {
		return Thing{}, fmt.Errorf("a %s with the id %s exists already", token, t.ID)
	}
	if err := w.begin("create", token, name); err != nil {
		return Thing{}, err
	}
	w.made[string(urn)]++
	t.Outputs = r.made(t.ID, t.version, inputs)
	w.things = append(w.things, t)
	if tags := inputs.Get("tags"); r.Tags != "" && tags.IsArray() {
		for _, tag := range tags.AsArray().All {
			if name := tag.AsString(); w.find(r.Tags, name) < 0 {
				w.things = append(w.things, &Thing{Type: r.Tags, Name: name, ID: name})
			}
		}
	}
	return *t, nil
}

func (w *World) read(token, id string) (Thing, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := w.find(token, id)
	if i < 0 {
		return Thing{}, false
	}
	return *w.things[i], true
}

func (w *World) update(r *resourceType, urn resource.URN, id string, inputs property.Map) (Thing, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := w.find(string(urn.Type()), id)
	if i < 0 {
		return Thing{}, fmt.Errorf("there is no %s %s", urn.Type(), id)
	}
	if err := w.begin("update", string(urn.Type()), urn.Name()); err != nil {
		return Thing{}, err
	}
	t := w.things[i]
	if moves(r.diff(t.Outputs, t.Inputs, inputs)) {
		t.version++
	}
	t.Inputs, t.Outputs = inputs, r.made(id, t.version, inputs)
	return *t, nil
}

func (w *World) remove(r *resourceType, urn resource.URN, id string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	token := string(urn.Type())
	i := w.find(token, id)
	if i < 0 {
		return nil
	}
	for _, t := range w.things {
		if r.holds() && t != w.things[i] && refers(property.New(t.Inputs), id) {
			return fmt.Errorf("%s is in use by %s %s", id, t.Type, t.Name)
		}
	}
	if err := w.begin("delete", token, urn.Name()); err != nil {
		return err
	}
	w.things = slices.Delete(w.things, i, i+1)
	return nil
}

// clash reports whether two resources of the type cannot exist at the same time.
func (r *resourceType) clash(a, b property.Map) bool {
	return len(r.Unique) > 0 && !slices.ContainsFunc(r.Unique, func(name string) bool {
		return a.Get(name).IsNull() || !same(a.Get(name), b.Get(name))
	})
}

// holds reports whether resources of the type cannot be deleted while others refer to them. It is false for IDs that
// are names, because several things can have the same name.
func (r *resourceType) holds() bool {
	return !r.Loose && (strings.Contains(r.ID, "{hex}") || strings.Contains(r.ID, "{uuid}") || strings.Contains(r.ID, "{number}"))
}

// refers reports whether a value contains an ID.
func refers(v property.Value, id string) bool {
	switch {
	case v.IsString():
		return v.AsString() == id
	case v.IsArray():
		return slices.ContainsFunc(v.AsArray().AsSlice(), func(e property.Value) bool { return refers(e, id) })
	case v.IsMap():
		for _, e := range v.AsMap().All {
			if refers(e, id) {
				return true
			}
		}
	}
	return false
}
