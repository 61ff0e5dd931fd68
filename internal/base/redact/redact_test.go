package redact

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	var m Mask
	for _, key := range []string{"correct-horse", "abcd", "x", ""} {
		m.AddKey(key)
	}

	for in, want := range map[string]string{
		"":                             "",
		"nothing":                      "nothing",
		"is correct-horse.":            "is [secret].",
		"correct-horsecorrect-horse":   "[secret][secret]",
		"is orrect-hor, is it":         "is [secret], is it",
		"no more than correct":         "no more than correct",
		"an abcd in it, and x":         "an [secret] in it, and x",
		"größer correct-horse größer ": "größer [secret] größer ",
	} {
		if got := m.Text(in); got != want {
			t.Errorf("Text(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestValues(t *testing.T) {
	t.Parallel()
	m := Of(`a$b%c"d'e\f<G`, "https://hooks.example.com/T0123456789abcdef", "first line\nsecond line")

	for name, tc := range map[string]struct{ text, want string }{
		"as it is":          {`-pa$b%c"d'e\f<G.`, "-p[secret]."},
		"for systemd":       {`"-pa$$b%%c\"d'e\\f<G"`, `"-p[secret]"`},
		"JSON for systemd":  {`"[\"a$$b%%c\\\"d'e\\\\f\\u003cG\"]"`, `"[\"[secret]\"]"`},
		"YAML":              {`- 'a$b%c"d''e\f<G'`, "- '[secret]'"},
		"in lower case":     {"abcdef<g.example.com", "[secret].example.com"},
		"cut":               {"…om/T0123456789abcdef failed", "…[secret] failed"},
		"each line":         {`first line\nsecond line`, `[secret]\n[secret]`},
		"a similar address": {"https://shop.example.com", "https://shop.example.com"},
	} {
		if got := m.Text(tc.text); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestFindOnlyReturnsWhatTheTextHas(t *testing.T) {
	t.Parallel()
	got := Of("postgres://shop:hunter2@db.example.com/shop").Find("--host=db.example.com/shop")
	if want := []string{"db.example.com/shop"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestErrorKeepsItsCause(t *testing.T) {
	t.Parallel()
	err := Of("hunter2").Error(fmt.Errorf("open hunter2: %w", fs.ErrNotExist))
	if err.Error() != "open [secret]: file does not exist" || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestLikePassword(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{
		"8080": false, "production": false, "localhost": false, "sk_live_1": true, "correcthorsebattery": true,
	} {
		if got := LikePassword(value); got != want {
			t.Errorf("LikePassword(%q) = %v", value, got)
		}
	}
}
