package aws_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/google/go-cmp/cmp"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awsdriver"
)

// TestTags reads the answers of three services, which differ.
func TestTags(t *testing.T) {
	t.Parallel()
	const iam = `<ListRoleTagsResponse><ListRoleTagsResult><Tags>
  <member><Key>Name</Key><Value>devctl-prod-main</Value></member><member><Key>devctl:made</Key><Value>0123/main</Value></member>
</Tags></ListRoleTagsResult></ListRoleTagsResponse>`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := r.ParseForm(); err != nil {
			t.Error(err)
		}
		signed := r.Header.Get("Authorization")
		answer := func(service, text string) {
			if !strings.Contains(signed, "/"+service+"/aws4_request") {
				t.Errorf("%s is signed for another service or region: %s", service, signed)
			}
			_, _ = io.WriteString(w, text)
		}
		switch r.Form.Get("Action") + r.Form.Get("RoleName") + r.Form.Get("NextToken") + r.URL.Path {
		case "DescribeTags/":
			answer("eu-central-1/ec2", `<DescribeTagsResponse><tagSet><item><resourceId>vpc-1</resourceId><resourceType>vpc</resourceType>
  <key>devctl:made</key><value>0123/network</value></item></tagSet><nextToken>more</nextToken></DescribeTagsResponse>`)
		case "DescribeTagsmore/":
			answer("eu-central-1/ec2", `<DescribeTagsResponse><tagSet/></DescribeTagsResponse>`)
		case "ListRoleTagsours/":
			answer("us-east-1/iam", iam)
		case "/ours":
			answer("eu-central-1/s3", `<Tagging><TagSet><Tag><Key>devctl:made</Key><Value>0123/artifacts</Value></Tag></TagSet></Tagging>`)
		case "/down":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	client := aws.Client{
		Region: "eu-central-1", Endpoint: func(string) string { return server.URL },
		Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
			return sdk.Credentials{AccessKeyID: "ASIA1", SecretAccessKey: secret}, nil
		}),
	}
	account := awsdriver.Account{Client: client}
	const key = "devctl:made"
	got, err := client.Resources(t.Context(), key, "0123/")
	if d := cmp.Diff([]aws.Resource{{Type: "vpc", ID: "vpc-1", Key: key, Value: "0123/network"}}, got); d != "" || err != nil {
		t.Errorf("resources of EC2: %v\n%s", err, d)
	}
	for _, tt := range []struct {
		name string
		tags func(ctx context.Context, name string) (map[string]string, error)
		want string
		fail bool
	}{
		{"ours", account.RoleTags, "0123/main", false},
		{"missing", account.RoleTags, "", false},
		{"missing", account.ProfileTags, "", false},
		{"ours", client.BucketTags, "0123/artifacts", false},
		{"missing", client.BucketTags, "", false},
		{"down", client.BucketTags, "", true},
	} {
		if got, err := tt.tags(t.Context(), tt.name); got[key] != tt.want || (err != nil) != tt.fail {
			t.Errorf("the tag of %s is %q, %v; want %q", tt.name, got[key], err, tt.want)
		}
	}
}
