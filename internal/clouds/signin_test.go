package clouds_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

var (
	onAWS    = &stacks.Spec{Stack: "prod", Provider: stacks.ProviderAWS, AWS: stacks.AWS{Region: "eu-west-1"}}
	identity = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<R><GetCallerIdentityResult/></R>")
	})
)

func TestMFA(t *testing.T) {
	for name, tc := range map[string]struct{ code, err string }{
		"right code":  {awstest.Code, ""},
		"wrong code":  {"654321", "sign in to AWS with MFA: AccessDenied (403): invalid code"},
		"no terminal": {"", "sign in to AWS with MFA: there is no terminal to ask for the code; run devctl in a terminal, or "},
	} {
		t.Run(name, func(t *testing.T) {
			awstest.UseMFA(t, identity)
			session, asked := &driver.Session{}, 0
			if tc.code != "" {
				session.Ask = func(string) (string, error) { asked++; return tc.code, nil }
			}
			ctx := driver.WithSession(t.Context(), session)
			if env, err := clouds.Environment(ctx, &stacks.Spec{Provider: stacks.ProviderLocal}, "file:///states", ""); env != nil || err != nil || asked > 0 {
				t.Errorf("a local stack asks %d times, and gets %v, %v", asked, env, err)
			}
			check := func(err error) {
				t.Helper()
				if (err == nil) != (tc.err == "") || err != nil && !strings.Contains(err.Error(), tc.err) {
					t.Errorf("error = %v, want %q", err, tc.err)
				}
			}
			check(clouds.CheckCredentials(ctx, onAWS))
			buckets, err := clouds.Buckets(ctx, facts.AWS, "eu-west-2", nil)
			if err != nil {
				t.Fatal(err)
			}
			_, err = buckets.(aws.Client).EmptyBucket(ctx, "bucket") // a refused sign-in is not a refusal of this call
			check(err)
			env, err := clouds.Environment(ctx, onAWS)
			check(err)
			if d := cmp.Diff([]string{
				"AWS_ACCESS_KEY_ID=" + awstest.RoleKey, "AWS_SECRET_ACCESS_KEY=s3cret", "AWS_SESSION_TOKEN=t0ken",
				"AWS_PROFILE=", "AWS_DEFAULT_PROFILE=", "AWS_REGION=eu-north-1",
			}, env); err == nil && d != "" {
				t.Error(d)
			}
			if asked > 1 {
				t.Errorf("asked %d times", asked)
			}
		})
	}
}

func TestSlowCredentialProcess(t *testing.T) {
	server := httptest.NewServer(identity)
	defer server.Close()
	program := filepath.Join(t.TempDir(), "credentials")
	// It deletes itself, so a second run fails.
	script := `sleep 6; rm "$0"; echo '{"Version": 1, "AccessKeyId": "AKIASLOW", "SecretAccessKey": "secret"}'`
	if err := os.WriteFile(program, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	awstest.Use(t, server.URL, "[default]\ncredential_process = sh "+program)
	ctx := driver.WithSession(t.Context(), &driver.Session{})
	for range 2 {
		if err := clouds.CheckCredentials(ctx, onAWS); err != nil {
			t.Error(err)
		}
	}
	if env, err := clouds.Environment(ctx, onAWS); env != nil || err != nil {
		t.Errorf("Pulumi gets credentials that it cannot renew: %v, %v", env, err)
	}
}
