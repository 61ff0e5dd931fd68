package donode

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestFleet(t *testing.T) {
	t.Parallel()
	answers := map[string]string{
		"/b/registry/droplets.json": `{"main-1": {"name": "s-main-1", "tag": "s-main", "network": "ours"},
			"worker": {"name": "s-worker", "tag": "s-worker", "network": "ours"},
			"data-1": {"name": "s-data-1", "tag": "s-data", "network": "ours", "region": "fra1", "size": "s", "image": "5", "sshKeys": ["aa:bb"], "userData": "{}", "volumes": ["disk"]}}`,
		"/b/registry/mains.env": "DEVCTL_MAINS=main-1=10.0.0.1,main-2=10.0.0.11\n",
		"/v2/droplets/1":        `{"droplet": {"id": 1}}`,
		"/v2/droplets": `{"droplets": [{"id": 2, "name": "s-data-1", "vpc_uuid": "theirs"}, {"id": 3, "name": "s-worker-a", "vpc_uuid": "ours"},
			{"id": 4, "name": "s-worker-b", "vpc_uuid": "theirs"}, {"id": 5, "name": "jump-host", "vpc_uuid": "ours"},
			{"id": 1, "name": "s-main-1", "vpc_uuid": "ours", "networks": {"v4": [{"type": "private", "ip_address": "10.0.0.1"}]}}]}`,
	}
	changes := make(chan string, 20)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body)
			changes <- strings.Join(strings.Fields(r.Method+" "+r.URL.Path+" "+r.Header.Get("X-Amz-Acl")+" "+string(body)), " ")
		}
		switch answer, found := answers[r.URL.Path]; {
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/v2/droplets/403":
			w.WriteHeader(http.StatusForbidden)
		case !found:
			w.WriteHeader(http.StatusNotFound)
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, answer)
		}
	}))
	defer server.Close()
	ctx, open := t.Context(), fleetAt(server.URL, func(string) string { return server.URL })
	const access = `{"region": "fra1", "bucket": "b", "registry": "registry", "accessKey": "k", "secretKey": "s"}`
	if _, err := open(ctx, "t0ken", strings.Replace(access, `"b"`, `"destroyed"`, 1)); err == nil {
		t.Error("there is a fleet without templates")
	}
	f, err := open(ctx, "t0ken", access)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := f.Addresses(ctx); err != nil || !cmp.Equal(got, map[string][]string{"main-1": {"10.0.0.1"}, "data-1": nil}) {
		t.Errorf("addresses: %v, %v", got, err)
	}
	if got, wanted, err := f.Machines(ctx); err != nil || wanted != 1 || !cmp.Equal(got, []string{"3"}) {
		t.Errorf("workers: %v, %d, %v", got, wanted, err)
	}
	for _, id := range []string{"1", "403", "404"} {
		if gone, err := f.Gone(ctx, id); gone != (id == "404") || (err != nil) != (id == "403") {
			t.Errorf("droplet %s is gone: %v, %v", id, gone, err)
		}
	}
	if err := f.End(ctx, "4"); err != nil { // of another stack
		t.Error(err)
	}
	if err := f.Create(ctx, "data-1"); err == nil {
		t.Error("a failed request is a success")
	}
	if err := f.Register(ctx, api.Peer{Name: "main-1", Address: "10.0.0.7"}); err != nil {
		t.Error(err)
	}
	var got []string
	for len(changes) > 0 {
		got = append(got, <-changes)
	}
	if d := cmp.Diff([]string{
		`POST /v2/droplets {"name":"s-data-1","region":"fra1","size":"s","image":5,"ssh_keys":["aa:bb"],"backups":false,"ipv6":false,"private_networking":false,` +
			`"monitoring":false,"user_data":"{}","volumes":[{"id":"disk"}],"tags":["s-data"],"vpc_uuid":"ours","with_droplet_agent":false}`,
		"PUT /b/registry/mains.env public-read DEVCTL_MAINS=main-1=10.0.0.7,main-2=10.0.0.11",
	}, got); d != "" {
		t.Errorf("requests (-want +got):\n%s", d)
	}
}
