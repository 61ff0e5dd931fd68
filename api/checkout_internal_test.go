package api

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestCheckoutTravelsInAQuery(t *testing.T) {
	t.Parallel()
	day := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	for name, sent := range map[string]*Checkout{
		"a restart":   nil,
		"without git": {},
		"complete": {
			Commit:  Commit{Hash: strings.Repeat("a", 40), Dirty: true, Time: day},
			Secrets: map[string]time.Time{"TOKEN": day},

			VariableFiles: []string{".env.prod", "wiki/.env.prod"},
		},
	} {
		query := url.Values{}
		sent.addTo(query)
		if got := CheckoutIn(query); !reflect.DeepEqual(got, sent) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestManySecretsFitIntoAURL(t *testing.T) {
	t.Parallel()
	name := func(i int) string { return fmt.Sprintf("S%0*d", maxSecretName-1, i) }
	sent := &Checkout{Secrets: map[string]time.Time{}}
	for i := range 500 {
		sent.Secrets[name(i)] = time.Unix(int64(1_800_000_000+i), 0)
	}

	query := url.Values{}
	sent.addTo(query)
	if size := len(query.Encode()); size > 8<<10 {
		t.Errorf("the query has %d bytes", size)
	}
	if got := CheckoutIn(query).Secrets; got[name(499)].IsZero() || !got[name(0)].IsZero() {
		t.Errorf("these are not the newest: %v", got)
	}
}
