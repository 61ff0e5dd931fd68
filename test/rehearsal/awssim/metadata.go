package awssim

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"devctl/test/rehearsal/network"
)

// serveMetadata is version 2 of the metadata service. An instance's ID is also its token, and the ID of its access key.
func (c *Cloud) serveMetadata(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := c.at(network.Caller(r))
	switch {
	case i != nil && r.Method == http.MethodPut && r.URL.Path == "/latest/api/token" && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "":
		_, _ = io.WriteString(w, i.id)
		return
	case i == nil || r.Header.Get("X-Aws-Ec2-Metadata-Token") != i.id:
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	const (
		mac         = "02:00:00:00:00:01"
		ofInterface = "network/interfaces/macs/" + mac
		roles       = "iam/security-credentials/"
		credentials = `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": "secret", "Token": "token", "Expiration": "2100-01-01T00:00:00Z"}`
	)
	value := map[string]string{
		"instance-id":                 i.id,
		"placement/region":            Region,
		"placement/availability-zone": i.nic.subnet.text("availabilityZone"),
		"local-ipv4":                  i.nic.address,
		"public-ipv4":                 c.publicAddress(i.nic.id),
		"mac":                         mac,
		ofInterface + "/interface-id": i.nic.id,
		ofInterface + "/vpc-id":       i.nic.subnet.text("vpcId"),
		roles:                         i.role,
		roles + i.role:                fmt.Sprintf(credentials, i.id),
	}[strings.TrimPrefix(r.URL.Path, "/latest/meta-data/")]
	if value == "" {
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = io.WriteString(w, value)
}
