package compat

// This file finds routes and JSON fields in the code, because no run of the program shows all of them. It recognises code
// by its shape, never by its package.

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// listOutput lists the fields that commands print with -o json.
func (s *source) listOutput(t *testing.T, commands []command) list {
	t.Helper()
	runs := map[string]ast.Node{} // by the command's short help
	for _, f := range s.functions {
		for literal := range find[*ast.CompositeLit](f) {
			if fields := s.fields(literal); s.typeName(literal) == "Command" && fields["rune"] != nil {
				runs[s.text(fields["short"])] = fields["rune"]
			}
		}
	}
	l, flags := list{}, listCommands(commands)
	for _, c := range commands {
		if _, prints := flags[c.path+" --output takes json"]; !prints || c.sections["Available Commands:"] != nil {
			continue
		}
		var printed []types.Type
		if run := runs[c.short]; run != nil {
			printed = s.payloads(s.reach(run), "Format")
		}
		if len(printed) == 0 {
			t.Errorf("cannot find what %s prints with -o json: extend listOutput", c.path)
		}
		l.addJSON(c.path+" prints ", true, printed...)
	}
	l.addJSON("a stack exports ", true, s.structs("Outputs", "AdminCert")...)
	return l
}

var (
	httpMethod = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE)$`)
	muxPattern = regexp.MustCompile(`^[A-Z]+ /\S*$`)
	// printedField is a string in JSON that a handler writes with fmt.Fprintf.
	printedField = regexp.MustCompile(`"(\w+)": (%q|")`)
)

// listRoutes lists all HTTP routes with their query parameters, and the fields of their requests and answers.
func (s *source) listRoutes() list {
	l := list{}
	for _, f := range s.functions {
		for literal := range find[*ast.CompositeLit](f) { // the controllers' API
			if fields := s.fields(literal); httpMethod.MatchString(s.text(fields["method"])) && fields["handle"] != nil {
				s.addRoute(l, s.text(fields["method"])+" "+s.text(fields["path"]), fields["handle"])
			}
		}
		for call := range find[*ast.CallExpr](f) { // http.ServeMux
			if len(call.Args) == 2 && muxPattern.MatchString(s.text(call.Args[0])) {
				s.addRoute(l, s.text(call.Args[0]), call.Args[1])
			}
		}
		for clause := range find[*ast.CaseClause](f) {
			for _, condition := range clause.List {
				s.addMrRedisRoute(l, condition)
			}
		}
	}
	// The handlers do not encode these themselves.
	l.addJSON("GET /v1/events answers ", true, s.structs("Event", "Seq")...)
	l.addJSON("a refused request answers ", true, s.structs("Error", "Hint")...)
	l.addJSON("mr-redis answers ", true, s.structs("Instance", "Slaves")...)
	return l
}

func (s *source) addRoute(l list, route string, handler ast.Expr) {
	code := s.reach(handler)
	l[route] = ""
	l.addJSON(route+" takes ", false, slices.Concat(s.payloads(code, "Request"), s.bodies(code))...)
	l.addJSON(route+" answers ", true, s.payloads(code, "ResponseWriter")...)
	parameter := func(query, key ast.Expr) {
		if s.typeName(query) == "Values" && s.text(key) != "" {
			l[route+" takes ?"+s.text(key)] = ""
		}
	}
	for call := range find[*ast.CallExpr](code...) {
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && len(call.Args) == 1 {
			parameter(method.X, call.Args[0])
		}
		if len(call.Args) > 1 && s.typeName(call.Args[0]) == "ResponseWriter" {
			for _, field := range printedField.FindAllStringSubmatch(s.text(call.Args[1]), -1) {
				l[route+" answers ."+field[1]] = "string"
			}
		}
	}
	for index := range find[*ast.IndexExpr](code...) {
		parameter(index.X, index.Index)
	}
}

// addMrRedisRoute adds a route if the condition is like `is(http.MethodPut, 6, "UPDATE") && words[4] == "Memory"`.
func (s *source) addMrRedisRoute(l list, condition ast.Expr) {
	number := func(e ast.Expr) int {
		n, _ := strconv.Atoi(types.ExprString(e))
		return n
	}
	for call := range find[*ast.CallExpr](condition) {
		if len(call.Args) != 3 || !httpMethod.MatchString(s.text(call.Args[0])) || number(call.Args[1]) < 3 {
			continue
		}
		words := slices.Repeat([]string{"*"}, number(call.Args[1]))
		copy(words, []string{"", "v1", s.text(call.Args[2])})
		for equal := range find[*ast.BinaryExpr](condition) {
			if word, ok := equal.X.(*ast.IndexExpr); ok {
				words[number(word.Index)] = s.text(equal.Y)
			}
		}
		l["mr-redis "+s.text(call.Args[0])+" "+strings.Join(words, "/")] = ""
	}
}

// listCompose lists the keys that functions decode if they read Extensions["x-devctl"] of a project or a service.
func (s *source) listCompose() list {
	l := list{}
	for _, f := range s.functions {
		for index := range find[*ast.IndexExpr](f) {
			extensions, ok := index.X.(*ast.SelectorExpr)
			if !ok || s.text(index.Index) != "x-devctl" {
				continue
			}
			name := "services.*.x-devctl"
			if s.typeName(extensions.X) == "Project" {
				name = "x-devctl"
			}
			for call := range find[*ast.CallExpr](f) {
				if s.payload(call) != nil {
					l.addJSON(name, false, s.info.TypeOf(call.Args[len(call.Args)-1]))
				}
			}
		}
	}
	return l
}

// structs returns the types with this name and this field.
func (s *source) structs(name, field string) (all []types.Type) {
	for _, p := range s.packages {
		if found := p.Scope().Lookup(name); found != nil && has(found.Type(), field) {
			all = append(all, found.Type())
		}
	}
	return all
}

func has(t types.Type, fieldOrMethod string) bool {
	found, _, _ := types.LookupFieldOrMethod(t, true, nil, fieldOrMethod)
	return found != nil
}

// addJSON adds all fields that the types have as JSON. written is set if devctl writes them, so that readers depend on
// their presence.
func (l list) addJSON(name string, written bool, all ...types.Type) {
	for _, t := range all {
		if kind := (jsonWalk{l, written, nil}).value(name, t); kind != "any" {
			l[strings.TrimSpace(name)+" ("+kind+")"] = ""
		}
	}
}

type jsonWalk struct {
	list    list
	written bool
	inside  []types.Type // ends the walk through a recursive type
}

// value adds the fields below name, and returns the JSON type of t.
func (w jsonWalk) value(name string, t types.Type) string {
	t = elem(t)
	if has(t, "MarshalText") {
		return "string"
	}
	if named, ok := t.(*types.Named); ok && named.TypeArgs().Len() == 1 && has(t, "UnmarshalJSONFrom") { // wraps one value
		return w.value(name, named.TypeArgs().At(0))
	}
	if slices.Contains(w.inside, t) {
		return "recursive"
	}
	w.inside = append(w.inside, t)
	switch u := t.Underlying().(type) {
	case *types.Basic:
		const kinds = types.IsBoolean | types.IsInteger | types.IsFloat | types.IsString
		return map[types.BasicInfo]string{types.IsBoolean: "boolean", types.IsInteger: "integer", types.IsFloat: "number", types.IsString: "string"}[u.Info()&kinds]
	case *types.Struct:
		w.object(name, u)
		return "object"
	case *types.Map:
		return "map of " + w.value(name+".*", u.Elem())
	case interface{ Elem() types.Type }:
		if types.Identical(u.Elem(), types.Typ[types.Byte]) {
			return "bytes"
		}
		return "list of " + w.value(name+"[]", u.Elem())
	}
	return "any"
}

func (w jsonWalk) object(name string, s *types.Struct) {
	for i := range s.NumFields() {
		if f := s.Field(i); f.Embedded() && reflect.StructTag(s.Tag(i)).Get("json") == "" {
			w.value(name, f.Type()) // first, because the struct's own fields hide these
		}
	}
	for i := range s.NumFields() {
		f := s.Field(i)
		key, options, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		if key == "-" || !f.Exported() || f.Embedded() && key == "" {
			continue
		}
		field := name + "." + cmp.Or(key, f.Name())
		kind := w.value(field, f.Type())
		if strings.Contains(options, "string") {
			kind = "string"
		}
		if w.written && strings.Contains(options, "omit") {
			kind += orAbsent
		}
		w.list[field] = kind
	}
}
