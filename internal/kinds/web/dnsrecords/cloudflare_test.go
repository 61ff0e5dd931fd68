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

	"github.com/libdns/libdns"

	"devctl/internal/base/lists"
)

type cloudflareRecord struct {
	ID, Type, Name, Content string
	TTL                     int
	Proxied                 bool
}

// cloudflareMock is the API for the zone "test". It opens no connections.
type cloudflareMock struct {
	records []cloudflareRecord
	created int
	full    bool // it refuses new records
	locked  bool // it refuses to change records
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
	case r.Method == http.MethodPatch:
		return m.change(r, last)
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

func (m *cloudflareMock) change(r *http.Request, id string) (result any, status int) {
	at := slices.IndexFunc(m.records, func(one cloudflareRecord) bool { return one.ID == id })
	if at < 0 || m.locked || m.records[at].Type != "A" || json.NewDecoder(r.Body).Decode(&m.records[at]) != nil {
		return nil, http.StatusBadRequest
	}
	return m.records[at], http.StatusOK
}

// proxied returns the names and addresses of the records that use the proxy.
func (m *cloudflareMock) proxied() (all []string) {
	for _, r := range m.records {
		if r.Proxied {
			all = append(all, r.Name+" "+r.Content)
		}
	}
	slices.Sort(all)
	return all
}

func (m *cloudflareMock) zone() Zone {
	zone := ZoneOf(deployment(Cloudflare, ""), "token")
	zone.provider.(cloudflareProvider).HTTPClient = m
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

func TestProxyStaysOnWhenRecordsMove(t *testing.T) {
	for _, host := range []string{"shop.test", "*.shop.test", "test"} {
		mock := &cloudflareMock{records: []cloudflareRecord{{ID: "users", Type: "A", Name: host, Content: first, Proxied: true}}}
		zone, hosts := mock.zone(), []string{host, "plain.test"}
		for _, addresses := range [][]string{{first, second}, {second}, {first}, {first, second}} {
			must(t, zone.point(t.Context(), hosts, addresses))
			want := lists.Map(addresses, func(address string) string { return host + " " + address })
			if got := mock.proxied(); !slices.Equal(got, want) {
				t.Errorf("the proxy is on for %q, want %q", got, want)
			}
		}
	}
}

func TestLastProxiedRecordPassesItsFlagOn(t *testing.T) {
	mock, hosts := &cloudflareMock{}, []string{"shop.test"}
	zone := mock.zone()
	must(t, zone.point(t.Context(), hosts, []string{first, second}))
	mock.records[slices.IndexFunc(mock.records, func(r cloudflareRecord) bool { return r.Content == first })].Proxied = true

	mock.locked = true
	if err := zone.point(t.Context(), hosts, []string{second}); !strings.HasPrefix(fmt.Sprint(err), "keep the proxy") {
		t.Errorf("got %v", err)
	}
	wantAddresses(t, zone, "shop.test", first, second)

	mock.locked = false
	must(t, zone.point(t.Context(), hosts, []string{second}))
	if got, want := mock.proxied(), []string{"shop.test " + second}; !slices.Equal(got, want) {
		t.Errorf("the proxy is on for %q, want %q", got, want)
	}
}
