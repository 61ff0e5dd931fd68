package stackstate_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// withARN is a state with a bucket, a program's own VPC in a third account, and devctl's VPC.
type withARN struct {
	stackstate.State
	arn string
}

func (withARN) Exists() bool { return true }

func (s withARN) Basis(context.Context, string) (engine.Basis, error) {
	return engine.Basis{Resources: []engine.BasisResource{
		{Type: "aws:s3/bucketV2:BucketV2", Properties: map[string]engine.Output{"arn": {Value: "arn:aws:s3:::files"}}},
		{Type: "aws:ec2/vpc:Vpc", Properties: map[string]engine.Output{"arn": {Value: "arn:aws:ec2:eu-west-1:777788889999:vpc/vpc-2"}}},
		{Type: "aws:ec2/vpc:Vpc", Properties: map[string]engine.Output{"arn": {Value: s.arn}, "tags": {Value: map[string]any{api.TagStack: "prod"}}}},
	}}, nil
}

func TestAStackStaysInItsAccount(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<R><GetCallerIdentityResult><Account>111122223333</Account></GetCallerIdentityResult></R>")
	}))
	defer server.Close()
	awstest.Use(t, server.URL, "[default]\nmax_attempts = 1")
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")

	const refusal = "nothing was changed: it is in AWS account 444455556666, and these credentials are for account 111122223333"
	for _, spec := range []*stacks.Spec{{Provider: stacks.ProviderAWS, AWS: stacks.AWS{Region: "eu-west-1"}}, nil} {
		checkWith := func(arn string) error {
			return stackstate.CheckAccount(t.Context(), "prod", spec, withARN{arn: arn}, func(string) string { return "" })
		}
		check(t, checkWith("arn:aws:ec2:eu-west-1:111122223333:vpc/vpc-1"))
		check(t, checkWith(""))
		if err := checkWith("arn:aws:ec2:eu-west-1:444455556666:vpc/vpc-1"); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("another account gives %v", err)
		}
	}
}
