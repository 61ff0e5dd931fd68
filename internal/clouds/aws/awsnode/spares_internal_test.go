package awsnode

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/clouds/aws"
)

func TestSparesOnAWS(t *testing.T) {
	t.Parallel()
	const group = `<DesiredCapacity>%d</DesiredCapacity><Instances><member><InstanceId>%s</InstanceId><LifecycleState>%s</LifecycleState></member></Instances>`
	groups := map[string]string{
		"devctl-prod-data-5": "<DesiredCapacity>0</DesiredCapacity>",
		"devctl-prod-data-6": fmt.Sprintf(group, 1, "i-6", "InService"),
		"devctl-prod-data-7": fmt.Sprintf(group, 1, "i-7", "InService"),
		"devctl-prod-data-8": fmt.Sprintf(group, 0, "i-8", "InService"), // its stop was interrupted
		"devctl-prod-data-9": fmt.Sprintf(group, 0, "i-9", "Terminating"),
	}
	var changes []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := mainOnAWS[strings.TrimPrefix(r.URL.Path, "/latest/")]; ok {
			_, _ = io.WriteString(w, text)
			return
		}
		switch name := r.FormValue("AutoScalingGroupNames.member.1"); {
		case name == "":
			r.Form.Del("Version")
			changes = append(changes, r.Form.Encode())
		case groups[name] == "":
			_, _ = io.WriteString(w, "<R><DescribeAutoScalingGroupsResult><AutoScalingGroups/></DescribeAutoScalingGroupsResult></R>")
		default:
			_, _ = fmt.Fprintf(w, `<R><DescribeAutoScalingGroupsResult><AutoScalingGroups><member><AutoScalingGroupName>%s</AutoScalingGroupName>%s
				</member></AutoScalingGroups></DescribeAutoScalingGroupsResult></R>`, name, groups[name])
		}
	}))
	t.Cleanup(server.Close)
	spares := scalingGroups{client: aws.Client{Metadata: aws.Metadata{Base: server.URL}, Endpoint: func(string) string { return server.URL + "/aws" }}, stack: "prod"}
	err := spares.Set(t.Context(), map[string]bool{"data-4": true, "data-5": true, "data-6": true, "data-7": false, "data-8": false, "data-9": false})
	if err == nil || !strings.Contains(err.Error(), "devctl-prod-data-4: not found") {
		t.Errorf("a missing group: %v", err)
	}
	if d := cmp.Diff([]string{
		"Action=SetDesiredCapacity&AutoScalingGroupName=devctl-prod-data-5&DesiredCapacity=1",
		"Action=SetDesiredCapacity&AutoScalingGroupName=devctl-prod-data-7&DesiredCapacity=0",
		"Action=TerminateInstanceInAutoScalingGroup&InstanceId=i-7&ShouldDecrementDesiredCapacity=false",
		"Action=TerminateInstanceInAutoScalingGroup&InstanceId=i-8&ShouldDecrementDesiredCapacity=false",
	}, changes); d != "" {
		t.Error(d)
	}
}
