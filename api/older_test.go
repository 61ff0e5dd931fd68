package api

import (
	"encoding/json"
	"net/http"
	"testing"

	"devctl/internal/base/version"
)

// TestControllerOfTheFirstRelease deploys what an unchanged spec on a cloud has become since. That controller only accepts its own
// version and its own fields.
func TestControllerOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	c := NewClient([]string{ca.serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Devctl-Version") != "0.1.0" || VersionOf(r.Header) != version.Version {
			t.Errorf("the request has the header %v", r.Header)
		}
		w.Header().Set("Devctl-Version", "0.1.0")
		var known struct {
			Secrets    any
			Deployment struct {
				Stack, Nodes, Images, Workers any
				Redis                         struct{ Shards, Replicas, MaxMemory, NodeTimeoutMS any }
				Balancer                      struct{ Instances, Port, StatsPort any }
				Endpoint                      struct{ Address, Prefix, RouterID, Interface, Platform, Allocation any }
			}
		}
		var answer any = DeployResponse{}
		d := json.NewDecoder(r.Body)
		d.DisallowUnknownFields()
		if err := d.Decode(&known); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			answer = Error{Message: err.Error()}
		}
		_ = json.NewEncoder(w).Encode(answer)
	})}, ca.client)
	defer c.Close()
	for refused, ask := range map[string]func(*Deployment){
		"":        func(*Deployment) {},
		"maxLag":  func(d *Deployment) { d.Redis.MaxLag++ },
		"maxWait": func(d *Deployment) { d.Redis.MaxWait++ },
		"tls":     func(d *Deployment) { d.Balancer.TLS = TLSRequired },
		"backups": func(d *Deployment) { d.Backups.Minutes = 60 },
	} {
		d := Deployment{
			Redis:    RedisSpec{Shards: 3, Endpoint: "192.0.2.1"}.Complete(),
			Balancer: BalancerSpec{Shards: 3, TLS: TLSOptional},
			Endpoint: EndpointSpec{Names: []string{"example.com"}},
		}
		ask(&d)
		if got := c.UnknownField(t.Context(), d); got != refused {
			t.Errorf("the unknown field is %q, want %q", got, refused)
		}
		if _, err := c.Deploy(t.Context(), DeployRequest{Deployment: d}); RefusedField(err) != refused || refused == "" && err != nil {
			t.Errorf("deploy with the setting %q: %v", refused, err)
		}
	}
}

// Each of these releases reads one header, and refuses a version that is more than one minor release ahead of its own.
func TestEachReleaseAcceptsThisOne(t *testing.T) {
	t.Parallel()
	for release, header := range map[string]string{"0.1.0": VersionHeader, "0.2.0": ReleaseHeader, "0.3.0": ReleaseHeader, "0.4.0": ReleaseHeader} {
		request, answer := http.Header{}, http.Header{}
		SetVersion(request)
		AnswerVersion(answer, http.Header{VersionHeader: {FirstVersion}, ReleaseHeader: {release}})
		for _, sent := range []http.Header{request, answer} {
			own, _ := majorMinor(release)
			seen, _ := majorMinor(sent.Get(header))
			if seen[0] != own[0] || seen[1] > own[1]+1 || VersionOf(sent) != version.Version {
				t.Errorf("%s refuses %v", release, sent)
			}
		}
	}
}

func TestScriptsGetTheRealRelease(t *testing.T) {
	t.Parallel()
	answer := http.Header{}
	AnswerVersion(answer, http.Header{VersionHeader: {"0.3.0"}})
	if got := answer.Get(ReleaseHeader); got != version.Version {
		t.Errorf("the answer names the release %s", got)
	}
}
