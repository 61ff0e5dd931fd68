package metadata_test

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/metadata"
)

// serve responds to paths with texts, and with 404 to unknown paths. If guarded, it requires a token, as AWS does.
func serve(t *testing.T, guarded bool, answers map[string]string) string {
	t.Helper()
	const token = "secret-token"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case guarded && r.URL.Path == "/latest/api/token":
			if r.Method != http.MethodPut || r.Header.Get("X-aws-ec2-metadata-token-ttl-seconds") == "" {
				http.Error(w, "bad", http.StatusBadRequest)
				return
			}
			_, _ = w.Write([]byte(token))
			return
		case guarded && r.Header.Get("X-aws-ec2-metadata-token") != token:
			http.Error(w, "", http.StatusUnauthorized)
			return
		}
		text, ok := answers[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(text))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

var onAWS = map[string]string{
	"/latest/meta-data/instance-id":                                            "i-0123456789abcdef0",
	"/latest/meta-data/placement/region":                                       "eu-central-1",
	"/latest/meta-data/placement/availability-zone":                            "eu-central-1b",
	"/latest/meta-data/local-ipv4":                                             "10.10.16.27",
	"/latest/meta-data/mac":                                                    "0e:49:61:0f:c3:11",
	"/latest/meta-data/network/interfaces/macs/0e:49:61:0f:c3:11/interface-id": "eni-0123",
	"/latest/meta-data/public-ipv4":                                            "203.0.113.9",
	"/latest/meta-data/iam/security-credentials/":                              "devctl-worker",
	"/latest/meta-data/iam/security-credentials/devctl-worker": `{"Code":"Success","AccessKeyId":"ASIA1","SecretAccessKey":"s3cret",` +
		`"Token":"t0ken","Expiration":"2030-01-02T03:04:05Z"}`,
}

var onDigitalOcean = map[string]string{
	"/metadata/v1/id":     "412345678",
	"/metadata/v1/region": "fra1",
	"/metadata/v1/interfaces/private/0/ipv4/address": "10.20.0.5\n",
	"/metadata/v1/reserved_ip/ipv4/active":           "true",
	"/metadata/v1/reserved_ip/ipv4/ip_address":       "203.0.113.9",
}

func TestMachine(t *testing.T) {
	t.Parallel()
	instance, err := aws.Metadata{Base: serve(t, true, onAWS)}.Machine(t.Context())
	want := metadata.Machine{ID: "i-0123456789abcdef0", Region: "eu-central-1", Zone: "eu-central-1b", Address: "10.10.16.27"}
	if d := cmp.Diff(want, instance); d != "" || err != nil {
		t.Errorf("AWS: %v (-want +got):\n%s", err, d)
	}
	do, err := digitalocean.Metadata{Base: serve(t, false, onDigitalOcean)}.Machine(t.Context())
	want = metadata.Machine{ID: "412345678", Region: "fra1", Zone: "fra1", Address: "10.20.0.5"}
	if d := cmp.Diff(want, do); d != "" || err != nil {
		t.Errorf("DigitalOcean: %v (-want +got):\n%s", err, d)
	}
}

func TestRest(t *testing.T) {
	t.Parallel()
	service := aws.Metadata{Base: serve(t, true, onAWS)}
	credentials, err := service.Credentials(t.Context())
	want := aws.Credentials{AccessKeyID: "ASIA1", SecretAccessKey: "s3cret", Token: "t0ken", Expires: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}
	if d := cmp.Diff(want, credentials); d != "" || err != nil {
		t.Errorf("credentials: %v (-want +got):\n%s", err, d)
	}
	if nic, err := service.Interface(t.Context()); nic != "eni-0123" || err != nil {
		t.Errorf("interface = %q, %v", nic, err)
	}
	for name, ask := range map[string]func(context.Context) (string, error){
		"AWS":          service.PublicAddress,
		"DigitalOcean": digitalocean.Metadata{Base: serve(t, false, onDigitalOcean)}.PublicAddress,
	} {
		if got, err := ask(t.Context()); got != "203.0.113.9" || err != nil {
			t.Errorf("%s: public address = %q, %v", name, got, err)
		}
	}
	for name, ask := range map[string]func(context.Context) (string, error){
		"AWS":                    aws.Metadata{Base: serve(t, true, nil)}.PublicAddress,
		"DigitalOcean":           digitalocean.Metadata{Base: serve(t, false, nil)}.PublicAddress,
		"DigitalOcean, inactive": digitalocean.Metadata{Base: serve(t, false, map[string]string{"/metadata/v1/reserved_ip/ipv4/active": "false"})}.PublicAddress,
	} {
		if got, err := ask(t.Context()); got != "" || err != nil {
			t.Errorf("%s without one: public address = %q, %v", name, got, err)
		}
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	with := func(answers map[string]string, path, text string) map[string]string {
		out := map[string]string{}
		maps.Copy(out, answers)
		out[path] = text
		return out
	}
	machine := func(answers map[string]string) error {
		_, err := aws.Metadata{Base: serve(t, true, answers)}.Machine(t.Context())
		return err
	}
	credentials := func(text string) error {
		answers := with(onAWS, "/latest/meta-data/iam/security-credentials/devctl-worker", text)
		_, err := aws.Metadata{Base: serve(t, true, answers)}.Credentials(t.Context())
		return err
	}
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer broken.Close()
	_, down := digitalocean.Metadata{Base: broken.URL}.PublicAddress(t.Context())
	for want, err := range map[string]error{
		`the metadata service returned an invalid private address: "fe80::1"`: machine(with(onAWS, "/latest/meta-data/local-ipv4", "fe80::1")),
		`the metadata service returned an invalid zone: "a b"`:                machine(with(onAWS, "/latest/meta-data/placement/availability-zone", "a b")),
		`the metadata service returned an invalid ID: ""`:                     machine(with(onAWS, "/latest/meta-data/instance-id", "")),
		"not found": machine(nil),
		`the metadata service has no credentials for the machine: code "Failed"`:                     credentials(`{"Code":"Failed","Message":"s3cret"}`),
		"the metadata service returned credentials that are not JSON":                                credentials(`s3cret`),
		"ask the metadata service for /metadata/v1/reserved_ip/ipv4/active: 503 Service Unavailable": down,
	} {
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("error = %v\nwant  … %s", err, want)
		}
		if err != nil && strings.Contains(err.Error(), "s3cret") {
			t.Errorf("the error quotes a secret: %v", err)
		}
	}
}

// TestTokenIsNotTakenForGranted checks that there is no answer without the token that version 2 of the service
// requires.
func TestTokenIsNotTakenForGranted(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		t.Errorf("%s is asked for without a token", r.URL.Path)
	}))
	defer s.Close()
	if _, err := (aws.Metadata{Base: s.URL}).Machine(t.Context()); err == nil || !strings.Contains(err.Error(), "/latest/api/token: 403") {
		t.Errorf("error = %v", err)
	}
}

func TestBase(t *testing.T) {
	for set, want := range map[string]string{"": "http://169.254.169.254", "http://127.0.0.1:1/": "http://127.0.0.1:1"} {
		t.Setenv(metadata.KeyURL, set)
		if got := metadata.Base(); got != want {
			t.Errorf("with %q, the URL is %s, want %s", set, got, want)
		}
	}
}
