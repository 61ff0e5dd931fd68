// Package awstest keeps tests away from AWS, and from the settings of the person who runs them.
package awstest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Use sends all calls of the SDK to a mock, and disables the metadata service. config is the text of ~/.aws/config.
func Use(t *testing.T, mock, config string) {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "") // restores it after the test
			_ = os.Unsetenv(name)
		}
	}
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CONFIG_FILE", file)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_ENDPOINT_URL", mock)
	// The SDK creates its clients for sign-ins before it reads AWS_ENDPOINT_URL.
	for _, service := range []string{"STS", "SSO", "SSO_OIDC", "SIGNIN"} {
		t.Setenv("AWS_ENDPOINT_URL_"+service, mock)
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}

// Code is the code that UseMFA accepts. RoleKey is the ID of the key that it then grants.
const (
	Code    = "123456"
	RoleKey = "ASIAROLE"
)

// UseMFA is Use with a profile that needs a code from the device "phone-of-ada". It returns the URL of a mock that signs in, and
// passes the requests with RoleKey to next.
func UseMFA(t *testing.T, next http.Handler) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.Contains(r.Header.Get("Authorization"), "Credential="+RoleKey+"/") && r.Header.Get("X-Amz-Security-Token") == "t0ken":
			next.ServeHTTP(w, r)
		case r.FormValue("Action") == "AssumeRole" && r.FormValue("TokenCode") == Code && r.FormValue("DurationSeconds") == "3600":
			_, _ = io.WriteString(w, `<R><AssumeRoleResult><Credentials><AccessKeyId>`+RoleKey+`</AccessKeyId><SecretAccessKey>s3cret</SecretAccessKey>
<SessionToken>t0ken</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></R>`)
		default:
			http.Error(w, "<R><Error><Code>AccessDenied</Code><Message>invalid code</Message></Error></R>", http.StatusForbidden)
		}
	}))
	t.Cleanup(server.Close)
	Use(t, server.URL, `[profile ada]
aws_access_key_id = AKIAADA
aws_secret_access_key = secret
[profile admin]
source_profile = ada
role_arn = arn:aws:iam::123456789012:role/admin
mfa_serial = phone-of-ada
region = eu-north-1
`)
	t.Setenv("AWS_PROFILE", "admin")
	return server.URL
}
