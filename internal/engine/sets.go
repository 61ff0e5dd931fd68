package engine

import (
	"maps"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
)

// withRealSets returns a saved resource whose inputs have their lists of objects from its outputs.
//
// A refresh by a cloud's provider copies outputs into inputs by position, although sets come back in another order.
// Each element then keeps only as much of another one as fits, so the inputs describe rules that never existed.
func withRealSets(r *apitype.StepEventStateMetadata) *apitype.StepEventStateMetadata {
	if r == nil || strings.HasPrefix(r.Type, "devctl:") {
		return r
	}
	repaired := *r
	repaired.Inputs = maps.Clone(r.Inputs)
	for name, input := range r.Inputs {
		real := objectsIn(r.Outputs[name])
		if len(real) > 1 && objectsIn(input) != nil && canonical(real) != canonical(input) {
			repaired.Inputs[name] = real
		}
	}
	return &repaired
}

// objectsIn returns a list of objects without their empty fields. It returns nil for other values.
func objectsIn(value any) (all []any) {
	list, _ := value.([]any)
	for _, element := range list {
		fields, isObject := plainMap(element)
		if !isObject {
			return nil
		}
		fields = maps.Clone(fields)
		maps.DeleteFunc(fields, func(_ string, v any) bool { return canonical(v) == "" })
		all = append(all, fields)
	}
	return all
}
