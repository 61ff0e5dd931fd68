package awssim

import (
	"crypto/tls"
	"errors"
	"net/http"
	"strings"

	"devctl/test/clouds/account"
	"devctl/test/rehearsal/network"
)

func (c *Cloud) storage() http.Handler {
	objects := c.lab.Store.Handler(c.allowS3)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Amz-Bucket-Region", Region)
		if r.URL.Query().Has("tagging") && accessKey(r) == UserKey {
			account.New(c.lab.World).ServeHTTP(w, r)
			return
		}
		objects.ServeHTTP(w, r)
	})
}

var objectActions = map[string]string{
	http.MethodGet: "s3:GetObject", http.MethodHead: "s3:GetObject", http.MethodPut: "s3:PutObject", http.MethodPost: "s3:PutObject",
	http.MethodDelete: "s3:DeleteObject",
}

// allowS3 applies the policies of the role, the bucket and the VPC's endpoint.
func (c *Cloud) allowS3(r *http.Request, bucket, key string) error {
	if accessKey(r) == UserKey {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	i := c.instance(accessKey(r))
	// Ignition only signs on its platform "aws", which machines cannot use here. No other program has this version of the SDK.
	if strings.HasPrefix(r.UserAgent(), "aws-sdk-go/1.") {
		i = c.at(network.Caller(r))
	}
	if i == nil {
		return errors.New("unknown access key")
	}
	keys := map[string]string{"aws:SecureTransport": "true", "s3:TlsVersion": strings.TrimPrefix(tls.VersionName(r.TLS.Version), "TLS ")}
	for name, value := range map[string]string{"s3:if-none-match": r.Header.Get("If-None-Match"), "s3:prefix": r.URL.Query().Get("prefix")} {
		if value != "" {
			keys[name] = value
		}
	}
	all := c.resources()
	check := func(a access) error {
		err := a.check(append(all.where("RolePolicy", "role", i.role), all.where("BucketPolicy", "bucket", bucket)...).policies()...)
		if gateway := all.gatewayToS3(i.nic).text("policy"); err == nil && gateway != "" {
			return a.check(gateway)
		}
		return err
	}
	listing := access{"s3:ListBucket", "arn:aws:s3:::" + bucket, keys}
	wanted := access{objectActions[r.Method], listing.arn + "/" + key, keys}
	switch {
	case key == "" && r.Method == http.MethodHead: // it asks for the region, which a refusal names too
		return check(listing)
	case key == "" && r.Method == http.MethodGet:
		wanted = listing
	}
	if err := check(wanted); err != nil {
		c.refused(i.role, err)
		return err
	}
	if wanted.action == "s3:GetObject" && !c.lab.Store.Has(bucket, key) { // S3 only tells those who may list the bucket
		return check(listing)
	}
	return nil
}
