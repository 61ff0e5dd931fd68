package awssim

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/store"
)

// TestRefusals shows that a rehearsal would notice a missing permission.
func TestRefusals(t *testing.T) {
	t.Parallel()
	l := &lab.Lab{T: t, World: fakeprovider.NewWorld(), Store: store.New()}
	l.Check(l.Store.Create("b"))
	l.Check(l.Store.Put("b", "own/file", nil))
	add := func(kind string, pairs ...string) {
		var outputs property.Map
		for i := 0; i < len(pairs); i += 2 {
			outputs = outputs.Set(pairs[i], property.New(pairs[i+1]))
		}
		l.World.Add(fakeprovider.Thing{Type: kind, ID: kind, Outputs: outputs})
	}
	add("Eip")
	add("Volume")
	add("RolePolicy", "role", "main", "policy", `{"Statement": [{"Effect": "Allow",
"Action": ["s3:GetObject", "autoscaling:SetDesiredCapacity"], "Resource": ["arn:aws:s3:::b/own/*", "*/workers"]}]}`)
	var reported bool
	workers := &group{id: "workers"}
	c := &Cloud{
		lab: l, refused: func(string, error) { reported = true }, groups: map[string]*group{"workers": workers, "other": {}},
		instances: []*instance{{id: "i-1", role: "main", group: workers, nic: nic{id: "eni-1"}}},
	}
	for call, allowed := range map[string]bool{
		"GET s3.test/b/own/file":   true,
		"PUT s3.test/b/own/file":   false,
		"GET s3.test/b/other/file": false,
		"GET s3.test/b":            false,
		"GET autoscaling.test/?Action=SetDesiredCapacity&DesiredCapacity=0&AutoScalingGroupName=workers": true,
		"GET autoscaling.test/?Action=SetDesiredCapacity&DesiredCapacity=0&AutoScalingGroupName=other":   false,
		"GET autoscaling.test/?Action=SetInstanceHealth&InstanceId=i-1":                                  false,
		"GET autoscaling.test/?Action=DescribeAutoScalingGroups":                                         false,
		"GET ec2.test/?Action=AssociateAddress&AllocationId=Eip&NetworkInterfaceId=eni-1":                false,
		"GET ec2.test/?Action=AttachVolume&VolumeId=Volume&InstanceId=i-1":                               false,
		"GET ec2.test/?Action=DescribeTags":                                                              false,
	} {
		method, url, _ := strings.Cut(call, " ")
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, "https://"+url, nil)
		r.Header.Set("Authorization", "Credential=i-1/scope")
		serve, want := c.serveAPI, http.StatusForbidden
		if r.Host == "s3.test" {
			serve = c.storage().ServeHTTP
		}
		if allowed {
			want = http.StatusOK
		}
		reported = false
		if serve(w, r); w.Code != want || reported == allowed {
			t.Errorf("%s: status %d, want %d; reported: %v\n%s", call, w.Code, want, reported, w.Body)
		}
	}
}
