package clouds_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/logincreds"

	"devctl/internal/clouds"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

const loginSession = "arn:aws:iam::123456789012:user/ada"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// logIn writes the file of `aws login`, with keys that have expired.
func logIn(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	folder := t.TempDir()
	t.Setenv("AWS_LOGIN_CACHE_DIRECTORY", folder)
	file, err := logincreds.StandardCachedTokenFilepath(loginSession, folder)
	must(t, err)
	const text = `{"clientId": "cli", "refreshToken": "r", "dpopKey": %q, "accessToken": {"accessKeyId": "ASIAOLD",
		"secretAccessKey": "s", "sessionToken": "t", "accountId": "1", "expiresAt": "2020-01-01T00:00:00Z"}}`
	must(t, os.WriteFile(file, fmt.Appendf(nil, text, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})), 0o600))
}

// signInService grants keys that expire at once, each with the next number.
func signInService(t *testing.T) string {
	var granted atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"expiresIn": 0, "refreshToken": "r", "tokenType": "aws_sigv4",
			"accessToken": {"accessKeyId": "ASIA%d", "secretAccessKey": "s", "sessionToken": "t"}}`, granted.Add(1))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// asProvider finds credentials like Pulumi's provider, whose SDK ignores the key login_session.
func asProvider(t *testing.T, variables ...string) sdk.CredentialsProvider {
	must(t, os.WriteFile(os.Getenv("AWS_CONFIG_FILE"), []byte("[profile ada]\nregion = eu-north-1\n"), 0o600))
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	settings, err := config.LoadDefaultConfig(t.Context())
	must(t, err)
	return settings.Credentials
}

func TestLoginIsRenewedForPulumi(t *testing.T) {
	awstest.Use(t, signInService(t), "[profile ada]\nregion = eu-north-1\nlogin_session = "+loginSession)
	t.Setenv("AWS_PROFILE", "ada")
	logIn(t)
	ctx := driver.WithSession(t.Context(), &driver.Session{})
	variables, err := clouds.Environment(ctx, onAWS)
	must(t, err)
	for _, want := range []string{"ASIA1", "ASIA2"} {
		if got, err := asProvider(t, variables...).Retrieve(ctx); err != nil || got.AccessKeyID != want || got.SessionToken != "t" {
			t.Errorf("got the key %q, want %s: %v", got.AccessKeyID, want, err)
		}
	}
	if _, err := asProvider(t, "AWS_CONTAINER_AUTHORIZATION_TOKEN=wrong").Retrieve(ctx); err == nil {
		t.Error("it gives out credentials without the token")
	}
	must(t, os.RemoveAll(os.Getenv("AWS_LOGIN_CACHE_DIRECTORY")))
	if _, err := asProvider(t, variables...).Retrieve(ctx); err == nil || !strings.Contains(err.Error(), "run `aws login` again") {
		t.Errorf("after a logout: got %v", err)
	}
}

func TestARoleAfterALoginNamesTheWay(t *testing.T) {
	const profiles = "[profile admin]\nsource_profile = ada\nrole_arn = arn:aws:iam::123456789012:role/admin\n" +
		"[profile ada]\nlogin_session = " + loginSession
	awstest.Use(t, signInService(t), profiles)
	t.Setenv("AWS_PROFILE", "admin")
	_, err := clouds.Environment(driver.WithSession(t.Context(), &driver.Session{}), onAWS)
	if !strings.HasSuffix(fmt.Sprint(err), "export-credentials --format process --profile ada`") {
		t.Errorf("got %v", err)
	}
}

func TestDenialByAPolicyAboveTheAccount(t *testing.T) {
	const denial = "User: ada is not authorized to perform: s3:ListBucket with an explicit deny in a service control policy"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>"+denial+"</Message></Error>")
	}))
	defer server.Close()
	awstest.Use(t, server.URL, "[default]\naws_access_key_id = AKIAADA\naws_secret_access_key = secret\n")
	spec := *onAWS
	spec.State = stacks.State{Backend: "s3://shop-state?region=eu-central-1"}
	if _, err := clouds.PlanState(t.Context(), &spec); !strings.HasSuffix(fmt.Sprint(err), aws.PolicyRemedy) {
		t.Errorf("got %v", err)
	}
}
