package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/internal/cli/session"
	"devctl/internal/clouds/aws/awstest"
)

// TestPulumiGetsTheSignIn lets the real pulumi look for a state in a bucket that needs MFA.
func TestPulumiGetsTheSignIn(t *testing.T) {
	memory := s3mem.New()
	if err := memory.CreateBucket("states"); err != nil {
		t.Fatal(err)
	}
	var reached atomic.Bool
	bucket := gofakes3.New(memory).Server()
	url := awstest.UseMFA(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reached.Store(true)
		bucket.ServeHTTP(w, r)
	}))
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEVCTL_BIN_DIR", bin)
	t.Setenv("DEVCTL_HOME", filepath.Join(t.TempDir(), "home"))
	spec, err := os.ReadFile("../../stacks/Pulumi.aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"Pulumi.yaml":      "name: shop\nruntime: go\n",
		"Pulumi.prod.yaml": string(spec) + "  devctl:state:\n    backend: s3://states?region=eu-central-1&s3ForcePathStyle=true&disableSSL=true&endpoint=" + url + "\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for terminal, want := range map[bool]string{false: "there is no terminal to ask for the code", true: `stack "prod" is not up`} {
		reached.Store(false)
		var said strings.Builder
		Run(t.Context(), session.Streams{
			Out: &said, Err: &said, InTerminal: terminal, ErrTerminal: terminal, Size: func() (int, int) { return 0, 0 },
			Hidden: func() (func() (string, error), func(), error) {
				return func() (string, error) { return awstest.Code, nil }, func() {}, nil
			},
		}, []string{"status", "-s", "prod"})
		askedOnce := strings.Count(said.String(), "MFA code for phone-of-ada: ") == 1
		if !strings.Contains(said.String(), want) || askedOnce != terminal || reached.Load() != terminal {
			t.Errorf("terminal: %t, reached the bucket: %t, output:\n%s", terminal, reached.Load(), &said)
		}
	}
}
