package cloudcmd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/internal/cli/clitest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine/fakeprovider"
	"devctl/stacks"
	simulated "devctl/test/clouds/account"
)

// account simulates S3, KMS and IAM.
type account struct {
	*s3mem.Backend
	url   string
	world *fakeprovider.World // has what is not in a bucket on DigitalOcean

	mu     sync.Mutex
	things map[string]string // settings by kind and name
	denied string            // the kind or action that is refused once; "buckets" refuses all of S3, "list" all listings, and "owner" the owner's note
	keys   int
}

// newWorld returns devctl with the stack prod, and an empty account. In more, ENDPOINT is the account's URL.
func newWorld(t *testing.T, provider, more string) (*clitest.World, *account) {
	a := &account{Backend: s3mem.New(), things: map[string]string{}, world: fakeprovider.NewWorld()}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	a.url = server.URL
	awstest.Use(t, a.url, "[default]\naws_access_key_id = key\naws_secret_access_key = secret\n")
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.prod.yaml", clitest.ExampleSpecs[provider]+strings.ReplaceAll(more, "ENDPOINT", a.url))
	w.Environ["DEVCTL_STACK"] = "prod"
	w.Fake.Account = func(ctx context.Context, spec *stacks.Spec, _ string) (driver.Account, error) {
		keys := func(context.Context, driver.Key) (string, string, error) { return "key", "secret", nil }
		opened, err := clouds.Driver(spec.Provider).Account(ctx, spec, "", keys)
		if sea, is := opened.(dodriver.Account); is {
			sea.API.API, sea.Spaces.Endpoint = a.url, func(string) string { return a.url }
			return sea, err
		}
		return opened, err
	}
	return w, a
}

// capacity are the actions that ask what a region offers.
var capacity = []string{"DescribeInstanceTypeOfferings", "DescribeAvailabilityZones"}

func (a *account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch action, isKMS := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "TrentService."); {
	case strings.HasPrefix(r.URL.Path, "/v2/"):
		simulated.New(a.world).ServeHTTP(w, r)
	case isKMS:
		a.serveKMS(w, r, action)
	case r.Method == http.MethodPost && slices.Contains(capacity, r.FormValue("Action")):
		simulated.New(nil).ServeHTTP(w, r)
	case r.Method == http.MethodPost:
		a.serveIAM(w, r, r.FormValue("Action"))
	default:
		a.serveS3(w, r)
	}
}

func bodyOf(r *http.Request) string {
	text, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(strings.NewReader(string(text)))
	return string(text)
}

func (a *account) serveS3(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) { http.Error(w, "<Error><Code>"+code+"</Code></Error>", status) }
	kind := strings.TrimSuffix(r.URL.RawQuery, "=")
	name, puts := strings.TrimSpace(kind+" "+strings.Trim(r.URL.Path, "/")), r.Method == http.MethodPut
	switch {
	case a.denied == "buckets", a.denied == "list" && r.URL.Query().Has("list-type"):
		refuse(http.StatusForbidden, "AccessDenied")
	case a.denied == "owner" && path.Base(r.URL.Path) == "project":
		refuse(http.StatusForbidden, "AccessDenied")
	case !slices.Contains([]string{"lifecycle", "versioning", "tagging", "policy", "publicAccessBlock"}, kind):
		if puts && kind == "" {
			a.things[name] = bodyOf(r)
		}
		gofakes3.New(a.Backend).Server().ServeHTTP(w, r)
	case !puts && a.things[name] == "" && kind == "tagging":
		refuse(http.StatusNotFound, "NoSuchTagSet")
	case !puts && a.things[name] == "" && kind == "policy":
		refuse(http.StatusNotFound, "NoSuchBucketPolicy")
	case !puts && a.things[name] == "":
		refuse(http.StatusNotFound, "NoSuchLifecycleConfiguration")
	case !puts:
		_, _ = io.WriteString(w, a.things[name])
	case r.Header.Get("Content-Md5") == "" || r.Header.Get("X-Amz-Checksum-Crc32")+r.Header.Get("X-Amz-Sdk-Checksum-Algorithm") != "":
		refuse(http.StatusBadRequest, "InvalidDigest")
	case a.denied == kind:
		a.denied = ""
		refuse(http.StatusForbidden, "AccessDenied")
	default:
		a.things[name] = bodyOf(r)
	}
}

func (a *account) serveKMS(w http.ResponseWriter, r *http.Request, action string) {
	switch {
	case action == "CreateKey":
		a.keys++
		a.things["key"] = bodyOf(r)
	case action == "TagResource":
		a.things["key tags"] = bodyOf(r)
	case action == "CreateAlias":
		a.things["alias"] = bodyOf(r)
	case a.things["alias"] == "":
		http.Error(w, `{"__type": "NotFoundException"}`, http.StatusBadRequest)
		return
	}

	var key struct {
		Description string
		Tags        any
	}
	_ = json.Unmarshal([]byte(a.things["key"]), &key) // it may be the user's own
	metadata := map[string]string{"KeyId": fmt.Sprint("key-", a.keys), "Description": key.Description}
	_ = json.NewEncoder(w).Encode(map[string]any{"KeyMetadata": metadata, "Tags": key.Tags})
}

func (a *account) serveIAM(w http.ResponseWriter, r *http.Request, action string) {
	var refusal, result string
	create := func(name, settings string) {
		if a.things[name] != "" {
			refusal = "EntityAlreadyExists"
			return
		}
		a.things[name] = settings
	}
	policy := "policy " + path.Base(r.FormValue("PolicyName")+r.FormValue("PolicyArn"))
	switch action {
	case "GetCallerIdentity":
		result = "<Account>123456789012</Account>"
	case "DescribeAutoScalingGroups":
		result = "<AutoScalingGroups/>"
	case "DescribeScalingActivities":
		result = "<Activities><member><StatusCode>Failed</StatusCode><StatusMessage>" +
			a.things["launch "+r.FormValue("AutoScalingGroupName")] + "</StatusMessage></member></Activities>"
	case "GetRole", "ListRoleTags":
		if a.things["role "+r.FormValue("RoleName")] == "" {
			refusal = "NoSuchEntity"
		}
	case "CreateOpenIDConnectProvider":
		create(r.FormValue("Url"), r.FormValue("ClientIDList.member.1"))
	case "CreateRole":
		create("role "+r.FormValue("RoleName"), r.FormValue("AssumeRolePolicyDocument"))
	case "UpdateAssumeRolePolicy":
		a.things["role "+r.FormValue("RoleName")] = r.FormValue("PolicyDocument")
	case "CreatePolicy":
		create(policy, r.FormValue("PolicyDocument"))
	case "ListPolicyVersions":
		result = "<Versions><member><VersionId>v2</VersionId><IsDefaultVersion>true</IsDefaultVersion></member>" +
			"<member><VersionId>v1</VersionId></member></Versions>"
	case "DeletePolicyVersion":
		a.things["deleted versions"] += r.FormValue("VersionId")
	case "CreatePolicyVersion":
		a.things[policy] = r.FormValue("PolicyDocument")
	case "AttachRolePolicy":
		a.things["attached "+policy] = r.FormValue("RoleName")
	}
	if refusal == "" && r.FormValue("Tags.member.1.Key")+r.FormValue("PermissionsBoundary") != "" {
		a.things[action] = r.Form.Encode()
	}
	if refusal != "" {
		http.Error(w, "<R><Error><Code>"+refusal+"</Code></Error></R>", http.StatusBadRequest)
		return
	}
	_, _ = fmt.Fprintf(w, "<R><%sResult>%s</%[1]sResult></R>", action, result)
}

// has checks the settings of a thing.
func (a *account) has(t *testing.T, name string, words ...string) {
	t.Helper()
	clitest.WantWords(t, a.things[name], words...)
}

func (a *account) put(t *testing.T, bucket, key, text string) {
	t.Helper()
	_ = a.CreateBucket(bucket) // it may exist
	header := map[string]string{"Last-Modified": clitest.Time.UTC().Format(http.TimeFormat)}
	if _, err := a.PutObject(bucket, key, header, strings.NewReader(text), int64(len(text)), nil); err != nil {
		t.Fatal(err)
	}
}
