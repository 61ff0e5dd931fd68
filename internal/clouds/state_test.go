package clouds_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/internal/clouds"
	"devctl/internal/clouds/aws/awstest"
	"devctl/stacks"
)

func TestKeyForAStateInSpaces(t *testing.T) {
	const (
		backend = "s3://state?region=fra1&endpoint=https://fra1.digitaloceanspaces.com"
		profile = "[default]\naws_access_key_id = DOPROFILE\naws_secret_access_key = secret\n"
		missing = "set the environment variables SPACES_ACCESS_KEY_ID and SPACES_SECRET_ACCESS_KEY"
	)
	server := httptest.NewServer(identity)
	defer server.Close()
	for name, tc := range map[string]struct{ spaces, aws, config, more, provider, want string }{
		"its own variables":    {spaces: "DOOWN", want: "AWS_ACCESS_KEY_ID=DOOWN "},
		"next to AWS's key":    {spaces: "DOOWN", aws: "AKIAUSER", want: "AWS_ACCESS_KEY_ID=DOOWN "},
		"in AWS's variables":   {aws: "OLDKEY", want: "AWS_ACCESS_KEY_ID=OLDKEY "},
		"two keys for Spaces":  {spaces: "DOOWN", aws: "DOSTATE", want: "AWS_ACCESS_KEY_ID=DOSTATE "},
		"the default profile":  {config: profile, want: "AWS_ACCESS_KEY_ID=DOPROFILE "},
		"a profile in the URL": {spaces: "DOOWN", more: "&profile=spaces", want: "[] <nil>"},
		"no key":               {want: missing},
		"only AWS's key":       {aws: "AKIAUSER", want: missing},
		"a stack on AWS":       {spaces: "DOOWN", provider: stacks.ProviderAWS, want: "add &profile=NAME"},
	} {
		t.Run(name, func(t *testing.T) {
			awstest.Use(t, server.URL, tc.config)
			for prefix, id := range map[string]string{"SPACES": tc.spaces, "AWS": tc.aws} {
				t.Setenv(prefix+"_ACCESS_KEY_ID", id)
				t.Setenv(prefix+"_SECRET_ACCESS_KEY", "secret")
			}
			env, err := clouds.SignIn(t.Context(), &stacks.Spec{Provider: tc.provider}, stacks.State{Backend: backend + tc.more})
			if got := fmt.Sprint(env, err); !strings.Contains(got, tc.want) {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}
