package dnsrecords

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/libdns/cloudflare"
	"github.com/libdns/libdns"

	"devctl/internal/base/lists"
)

type cloudflareRecord struct {
	ID, Type, Name, Content string
	TTL                     int
}

// cloudflareMock is the API for the zone "test". It opens no connections.
type cloudflareMock struct {
	records []cloudflareRecord
	created int
	full    bool // it refuses new records
}

func (m *cloudflareMock) Do(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	result, status := m.answer(r)
	w.WriteHeader(status)
	pages := map[string]int{"per_page": 100, "total_count": len(m.records)}
	err := json.NewEncoder(w).Encode(map[string]any{"result": result, "result_info": pages})
	return w.Result(), err
}

func (m *cloudflareMock) answer(r *http.Request) (result any, status int) {
	last, query := path.Base(r.URL.Path), r.URL.Query()
	switch {
	case r.Header.Get("Authorization") != "Bearer token":
		return nil, http.StatusForbidden
	case last == "zones":
		return []map[string]string{{"id": "1", "name": "test"}}, http.StatusOK
	case r.Method == http.MethodPost:
		return m.create(r)
	case r.Method == http.MethodDelete:
		m.records = slices.DeleteFunc(m.records, func(one cloudflareRecord) bool { return one.ID == last })
		return map[string]string{"id": last}, http.StatusOK
	}
	matches := func(filter, value string) bool { return !query.Has(filter) || query.Get(filter) == value }
	return lists.Filter(m.records, func(one cloudflareRecord) bool {
		return matches("type", one.Type) && matches("name", one.Name) && matches("content.exact", one.Content)
	}), http.StatusOK
}

func (m *cloudflareMock) create(r *http.Request) (result any, status int) {
	var record cloudflareRecord
	err := json.NewDecoder(r.Body).Decode(&record)
	record.Name = libdns.AbsoluteName(record.Name, "test")
	same := func(one cloudflareRecord) bool { return one.Name == record.Name && one.Content == record.Content }
	if err != nil || m.full || record.TTL < 60 || slices.ContainsFunc(m.records, same) {
		return nil, http.StatusBadRequest
	}
	m.created++
	record.ID = fmt.Sprint(m.created)
	m.records = append(m.records, record)
	return record, http.StatusOK
}

func (m *cloudflareMock) zone() Zone {
	zone := ZoneOf(deployment(Cloudflare, ""), "token")
	zone.provider.(*cloudflare.Provider).HTTPClient = m
	return zone
}

func TestFailedAdditionDeletesNothing(t *testing.T) {
	mock, hosts := &cloudflareMock{}, []string{"shop.test"}
	zone := mock.zone()
	must(t, zone.point(t.Context(), hosts, []string{first}))
	mock.full = true
	err := zone.point(t.Context(), hosts, []string{second})
	if !strings.HasPrefix(fmt.Sprint(err), "add records of shop.test: ") {
		t.Errorf("got %v", err)
	}
	wantAddresses(t, zone, "shop.test", first)
}
