package stacks

import "reflect"

// Difference is a key with different values in two specs. A value is a string, a number, a list of strings, a size,
// PortCIDRs or Tags. It is nil if a spec does not have the key.
type Difference struct {
	Key   string `json:"key"`
	Left  any    `json:"left"`
	Right any    `json:"right"`
}

// Diff compares two specs by key, including defaults, in the order of the keys. It ignores the names of the stacks.
func Diff(left, right *Spec) []Difference {
	differences := []Difference{}
	for _, k := range keys() {
		if l, r := k.valueIn(left), k.valueIn(right); !reflect.DeepEqual(l, r) {
			differences = append(differences, Difference{Key: k.path, Left: l, Right: r})
		}
	}
	return differences
}

// valueIn returns the value of the key. It returns nil if the value is not set or the spec's provider does not use the
// key.
func (k key) valueIn(s *Spec) any {
	if k.field == nil && s.Settings[k.path] != nil {
		return turnedOn
	} else if k.field == nil {
		return nil
	}
	field := reflect.ValueOf(k.field(s)).Elem()
	unset := field.IsZero() && field.Kind() != reflect.Int                          // 0 is a valid number of replicas
	unset = unset || field.IsZero() && k.preset != nil && s.Settings[k.path] == nil // its kind is off
	if unset || k.provider != "" && k.provider != s.Provider {
		return nil
	}
	return field.Interface()
}
