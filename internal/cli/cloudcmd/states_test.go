package cloudcmd_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/program"
)

// TestStatesOnTwoClouds opens both states in one process, as --images-from does.
func TestStatesOnTwoClouds(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	w.Environ["DEVCTL_BIN_DIR"], w.Fake.State = path.Dir(program.Built(t, "pulumi")), w.Session.OpenState
	state := func(service, key, token string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			signature := r.Header.Get("Authorization")
			if !strings.Contains(signature, "Credential="+key+"/") || r.Header.Get("X-Amz-Security-Token") != token {
				t.Errorf("the bucket for %s gets %s", key, signature)
			}
			http.StripPrefix(service, a).ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		return strings.Replace(elsewhere, "ENDPOINT", server.URL+service, 1)
	}
	inSpaces, inS3 := state("/fra1.digitaloceanspaces.com", "DOKEY", ""), state("", "ASIAROLE", "token")
	w.Write("stacks/Pulumi.staging.yaml", clitest.ExampleSpecs[stacks.ProviderDigitalOcean]+inSpaces)
	w.Write("stacks/Pulumi.prod.yaml", clitest.ExampleSpecs[stacks.ProviderAWS]+inS3)

	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("SPACES_ACCESS_KEY_ID", "")
	w.Session.Streams.In = strings.NewReader(clitest.SecretValue)
	w.Run("secrets", "set", "DIGITALOCEAN_TOKEN", "-s", "staging").Want(t, 1, "there is no key for the state in Spaces")
	w.Run("secrets", "ls").Want(t, 1, "there are no credentials for the bucket with the state: sign in")

	for name, value := range map[string]string{
		"SPACES_ACCESS_KEY_ID": "DOKEY", "SPACES_SECRET_ACCESS_KEY": "secret",
		"AWS_ACCESS_KEY_ID": "ASIAROLE", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "token",
	} {
		t.Setenv(name, value)
	}
	w.Run("cloud", "setup", "--yes", "-s", "staging").Want(t, 0, "create  bucket shop-state")
	opens := func(name string) {
		a.put(t, "shop-state", "team/.pulumi/stacks/devctl/"+name+".json",
			`{"version": 3, "checkpoint": {"stack": "organization/devctl/`+name+`"}}`)
		stack, err := w.Session.Engine(t.Context(), engine.Options{Stack: name})
		if err != nil || !stack.Exists() {
			t.Fatalf("the state of %s was not found: %v", name, err)
		}
	}
	opens("staging")
	opens("prod")

	// After a move, devctl also reads the old state, with that bucket's key.
	w.Write("stacks/Pulumi.staging.yaml", clitest.ExampleSpecs[stacks.ProviderDigitalOcean]+inS3)
	opens("staging")
}

func TestTheWrongProfileIsNamed(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, strings.Replace(shared, "team?", "team?s3ForcePathStyle=true&", 1))
	w.Environ["DEVCTL_BIN_DIR"] = path.Dir(program.Built(t, "pulumi"))
	w.Fake.State = w.Session.OpenState
	t.Setenv("AWS_PROFILE", "default")
	a.denied = "buckets"

	for _, command := range []string{"secrets ls", "cloud setup --yes"} {
		w.Run(strings.Fields(command)...).Want(t, 1, "AWS account 123456789012 (with AWS_PROFILE=default) cannot read the state")
	}
}
