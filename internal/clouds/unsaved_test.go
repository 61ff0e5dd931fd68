package clouds_test

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/google/go-cmp/cmp"

	"devctl/components"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/pki"
	"devctl/stacks"
)

// answering returns an account on each cloud with fixed answers, by the action and the path of a request. Its first filter may follow.
func answering(t *testing.T, answers map[string]string) (awsdriver.Account, dodriver.Account) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := r.FormValue("Action") + r.URL.Path + r.FormValue("page")
		text, found := answers[request+r.FormValue("Filter.1.Value.1")]
		if !found {
			text, found = answers[request]
		}
		if !found {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, text)
	}))
	t.Cleanup(server.Close)
	client := aws.Client{
		Region:   "eu-west-1",
		Endpoint: func(string) string { return server.URL },
		Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
			return sdk.Credentials{AccessKeyID: "key", SecretAccessKey: "secret"}, nil
		}),
	}
	return awsdriver.Account{Client: client}, dodriver.Account{API: digitalocean.Client{API: server.URL}, Spaces: client}
}

// TestPartsOfOthers checks that devctl leaves alone what you added to the stack's resources, and the DNS names of others.
func TestPartsOfOthers(t *testing.T) {
	t.Parallel()
	tagged := func(kind, id, name string) string {
		return "<item><resourceType>" + kind + "</resourceType><resourceId>" + id + "</resourceId><value>0123/" + name + "</value></item>"
	}
	answers := map[string]string{
		"DescribeTags/": "<R><tagSet>" + tagged("security-group", "sg-1", "data") + tagged("subnet", "subnet-1", "a") +
			tagged("route-table", "rtb-1", "public") + tagged("elastic-ip", "eipalloc-1", "endpoint") + "</tagSet></R>",
		"DescribeAutoScalingGroups/": noGroups,
		"DescribeSecurityGroupRules/": `<R><securityGroupRuleSet>
<item><isEgress>true</isEgress><ipProtocol>-1</ipProtocol><fromPort>-1</fromPort><toPort>-1</toPort><cidrIpv4>0.0.0.0/0</cidrIpv4></item>
<item><description>office</description><ipProtocol>tcp</ipProtocol><cidrIpv4>192.0.2.0/24</cidrIpv4></item></securityGroupRuleSet></R>`,
		"DescribeRouteTables/": `<R><routeTableSet><item><routeSet><item><destinationCidrBlock>10.9.0.0/16</destinationCidrBlock></item></routeSet>
<associationSet><item><subnetId>subnet-9</subnetId></item></associationSet></item></routeTableSet></R>`,
		"GetSubnetCidrReservations/": `<R><subnetIpv4CidrReservationSet><item><subnetCidrReservationId>scr-9</subnetCidrReservationId></item>
</subnetIpv4CidrReservationSet></R>`,
	}
	saved := []driver.Resource{
		{Type: "aws:ec2/securityGroup:SecurityGroup", Name: "data", ID: "sg-1"},
		{Type: "aws:ec2/subnet:Subnet", Name: "a", ID: "subnet-1"},
		{Type: "aws:ec2/routeTable:RouteTable", Name: "public", ID: "rtb-1"},
		{Type: "aws:ec2/eip:Eip", Name: "endpoint", ID: "eipalloc-1", Properties: map[string]any{"publicIp": "203.0.113.7"}},
	}
	record := func(id string) driver.Resource {
		return driver.Resource{Type: "aws:route53/record:Record", Name: "endpoint", ID: id}
	}
	spec := &stacks.Spec{Stack: "prod", Provider: stacks.ProviderAWS, Domain: "a.example.com"}
	spec.AWS.HostedZone, spec.AWS.Bucket = "Z1", "missing"
	for name, tc := range map[string]struct {
		saved           []driver.Resource
		record, address string
		want            []string
	}{
		"our name":                    {saved, "a.example.com.", "203.0.113.7", []string{"Z1_a.example.com_A"}},
		"our name, which is saved":    {append(saved, record("Z1_a.example.com_A")), "a.example.com.", "203.0.113.7", nil},
		"our new name":                {append(saved, record("Z1_old.example.com_A")), "a.example.com.", "203.0.113.7", []string{"Z1_a.example.com_A"}},
		"another address":             {saved, "a.example.com.", "203.0.113.8", nil},
		"the next name":               {saved, "b.example.com.", "203.0.113.7", nil},
		"the default rule of a group": {saved[1:], "", "", []string{"sg-1", "sg-1_egress_-1_0_0_0.0.0.0/0"}},
	} {
		answers := maps.Clone(answers)
		answers["/2013-04-01/hostedzone/Z1/rrset"] = "<R><ResourceRecordSets><ResourceRecordSet><Name>" + tc.record + "</Name><Type>A</Type>" +
			"<ResourceRecords><ResourceRecord><Value>" + tc.address + "</Value></ResourceRecord></ResourceRecords></ResourceRecordSet></ResourceRecordSets></R>"
		account, _ := answering(t, answers)
		found, err := account.Unsaved(t.Context(), spec, "0123", tc.saved)
		var got []string
		for _, r := range found {
			got = append(got, r.ID)
		}
		if d := cmp.Diff(tc.want, got); d != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, d)
		}
	}
}

func TestUnmarked(t *testing.T) {
	t.Parallel()
	_, account := answering(t, map[string]string{
		"/empty": "<R/>",
		"/full":  "<R><Contents><Key>data</Key></Contents></R>",
		"/v2/reserved_ips": `{"reserved_ips": [` + strings.Repeat(`{"ip": "192.0.2.9", "region": {"slug": "fra1"}, "droplet": {"id": 9}},`, 199) +
			`{"ip": "192.0.2.1", "region": {"slug": "fra1"}}]}`,
		"/v2/reserved_ips2": `{"reserved_ips": [{"ip": "192.0.2.2", "region": {"slug": "fra1"}}]}`, // the second page
	})
	known := []driver.Resource{{Type: "digitalocean:index/reservedIp:ReservedIp", Name: "endpoint", ID: "192.0.2.1"}}
	for _, tc := range []struct {
		bucket string
		all    bool
		want   string
	}{{"empty", false, "the empty bucket empty"}, {"full", false, ""}, {"missing", true, "the unassigned reserved IP 192.0.2.2"}} {
		spec := &stacks.Spec{Provider: stacks.ProviderDigitalOcean}
		spec.DigitalOcean.Region, spec.DigitalOcean.Bucket = "fra1", tc.bucket
		found, err := account.Unmarked(t.Context(), spec, known, tc.all)
		var got []string
		for _, r := range found {
			got = append(got, r.Name)
		}
		if strings.Join(got, ", ") != tc.want || err != nil {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}

// TestUntaggedOfOthers checks which buckets and DNS records on DigitalOcean count as the stack's.
func TestUntaggedOfOthers(t *testing.T) {
	t.Parallel()
	own := func(name, year string) string {
		return "<Bucket><Name>" + name + "</Name><CreationDate>" + year + "-01-01T00:00:00.000Z</CreationDate></Bucket>"
	}
	_, account := answering(t, map[string]string{
		"/v2/vpcs": "{}", "/v2/images": "{}", "/v2/spaces/keys": "{}", "/v2/firewalls": "{}",
		"/v2/projects": `{"projects": [{"id": "p", "description": "0123", "created_at": "2025-01-01T00:00:00Z"},
			{"id": "q", "description": "Stack prod of devctl, 89ab", "created_at": "2027-01-01T00:00:00Z"}]}`,

		"/v2/domains/example.com/records": `{"domain_records": [{"id": 1, "data": "192.0.2.1"}, {"id": 2, "data": "192.0.2.1"}, {"id": 3, "data": "192.0.2.9"}]}`,

		"/": "<R><Buckets>" + own("devctl-prod-new", "2026") + own("devctl-prod-old", "2024") + own("devctl-prod-full", "2026") + own("photos", "2026") +
			own("devctl-prod-either", "2028") + "</Buckets></R>",

		"/devctl-prod-new": "<R/>", "/devctl-prod-old": "<R/>", "/devctl-prod-public": "<R/>", "/photos": "<R/>", "/devctl-prod-either": "<R/>",
		"/devctl-prod-full": "<R><Contents><Key>data</Key></Contents></R>",
	})
	saved := []driver.Resource{
		{Type: "digitalocean:index/project:Project", Name: "project", ID: "p"},
		{Type: "digitalocean:index/reservedIp:ReservedIp", Name: "endpoint", ID: "192.0.2.1"},
		{Type: "digitalocean:index/dnsRecord:DnsRecord", Name: "endpoint", ID: "1"},
	}
	for name, tc := range map[string]struct{ id, bucket, zone, want string }{
		"our bucket":                     {"0123", "devctl-prod-new", "", "fra1,devctl-prod-new"},
		"a stack with the same name":     {"4567", "devctl-prod-new", "", ""},
		"two stacks may have created it": {"0123", "devctl-prod-either", "", ""},
		"an older bucket":                {"0123", "devctl-prod-old", "", ""},
		"a bucket with data":             {"0123", "devctl-prod-full", "", ""},
		"another account's bucket":       {"0123", "devctl-prod-public", "", ""},
		"a bucket with another name":     {"0123", "photos", "", ""},
		"our second record":              {"0123", "", "example.com", "example.com,2"},
		"a missing zone":                 {"0123", "", "example.org", ""},
	} {
		spec := &stacks.Spec{Stack: "prod", Domain: "a." + tc.zone, DigitalOcean: stacks.DigitalOcean{Region: "fra1", Bucket: tc.bucket, HostedZone: tc.zone}}
		found, err := account.Unsaved(t.Context(), spec, tc.id, saved)
		var got []string
		for _, r := range found {
			got = append(got, r.ID)
		}
		if strings.Join(got, " ") != tc.want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, tc.want)
		}
	}
}

// TestUntaggedBucket checks when a bucket without the stack's tag on AWS counts as the stack's.
func TestUntaggedBucket(t *testing.T) {
	t.Parallel()
	ca, err := pki.NewAuthority("prod", time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	if err != nil {
		t.Fatal(err)
	}
	saved := []driver.Resource{{Type: components.AuthorityType, Name: "authority", Properties: map[string]any{"caCert": ca.Cert}}}
	const ours, later, earlier = "devctl-prod-files", "2026-01-01T12:00:05.000Z", "2026-01-01T11:59:00.000Z"
	for name, tc := range map[string]struct {
		bucket, created, answer, neighbour string
		want                               bool
	}{
		"our bucket":                 {ours, later, "", "prod-2", true},
		"a stack with the same name": {ours, later, "", "prod", false},
		"an older bucket":            {ours, earlier, "", "", false},
		"another account's bucket":   {ours, "", "", "", false},
		"a bucket with another name": {"photos", later, "", "", false},
		"a bucket with data":         {ours, later, "<Contents><Key>data</Key></Contents>", "", false},
		"our tag":                    {"photos", "", "<TagSet><Tag><Key>devctl:made</Key><Value>0123/artifacts</Value></Tag></TagSet>", "", true},
		"another stack's tag":        {ours, later, "<TagSet><Tag><Key>devctl:made</Key><Value>89ab/artifacts</Value></Tag></TagSet>", "", false},
	} {
		answers := map[string]string{
			"DescribeAutoScalingGroups/": noGroups, "DescribeTags/": "<R/>", "/" + tc.bucket: "<R>" + tc.answer + "</R>",
			"DescribeTags/devctl:stack": "<R><tagSet><item><resourceType>vpc</resourceType><resourceId>vpc-9</resourceId><value>" +
				tc.neighbour + "</value></item></tagSet></R>",
		}
		if tc.created != "" {
			answers["/"] = "<R><Buckets><Bucket><Name>" + tc.bucket + "</Name><CreationDate>" + tc.created + "</CreationDate></Bucket></Buckets></R>"
		}
		account, _ := answering(t, answers)
		spec := &stacks.Spec{Stack: "prod"}
		spec.AWS.Bucket = tc.bucket
		if found, err := account.Unsaved(t.Context(), spec, "0123", saved); driver.HasID(found, tc.bucket) != tc.want || err != nil {
			t.Errorf("%s: got %v, %v", name, found, err)
		}
	}
}

func TestAStackStaysInItsTeam(t *testing.T) {
	t.Parallel()
	_, account := answering(t, map[string]string{
		"/v2/projects": `{"projects": [{"id": "seen", "owner_uuid": "ours", "created_at": "2025-01-01T00:00:00Z"}]}`,
	})
	account.API.Token = "token"
	for _, tc := range []struct {
		project, owner string
		refused        bool
	}{{"seen", "", false}, {"deleted", "ours", false}, {"unseen", "theirs", true}} {
		saved := driver.Resource{Type: "digitalocean:index/project:Project", ID: tc.project, Properties: map[string]any{"ownerUuid": tc.owner}}
		err := account.CheckTeam(t.Context(), []driver.Resource{saved})
		if (err != nil) != tc.refused || err != nil && !strings.Contains(err.Error(), "another team") {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}
