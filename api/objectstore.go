package api

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// ObjectStore is a service with the protocol of S3.
type ObjectStore struct {
	Endpoint string `json:"endpoint"` // a URL without a path
	Region   string `json:"region,omitempty"`
	// VirtualHosted puts the bucket's name into the host, instead of the path.
	VirtualHosted bool `json:"virtualHosted,omitempty"`
}

// Secrets with the key for BackupSpec.Store.
const (
	SecretStoreAccessKey = "backup-access-key"
	SecretStoreSecretKey = "backup-secret-key"
)

// SigningRegion returns the Region, or else the one in a host such as s3.eu-central-003.example.com, or else S3's default.
func (s ObjectStore) SigningRegion() string {
	if s.Region != "" {
		return s.Region
	}
	for _, pattern := range regionsInHosts {
		if inHost := regexp.MustCompile(pattern).FindStringSubmatch(s.Endpoint); inHost != nil {
			return inHost[1]
		}
	}
	return "us-east-1"
}

var regionsInHosts = []string{
	`//s3\.([a-z]{2}-[a-z0-9-]+)\.[^.]+\.`,
	`//s3\.([a-z0-9-]+)\.(?:[a-z]+\.)?cloud\.ovh\.`, // OVH's have names such as gra
}

// ParseObjectURL reads https://HOST/PATH?region=REGION&virtualHosted=true. The query is optional. Its errors do not
// repeat the URL, which may contain a key.
func ParseObjectURL(text string) (store ObjectStore, path string, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return store, "", errors.New("it does not start with https://HOST")
	}
	if u.User != nil {
		return store, "", errors.New("it contains a key, which belongs in the stack's secrets")
	}
	store.Endpoint = u.Scheme + "://" + u.Host
	for name, values := range u.Query() {
		switch {
		case name == "region":
			store.Region = values[0]
		case name == "virtualHosted" && values[0] == "true":
			store.VirtualHosted = true
		default:
			return store, "", errors.New("only region=REGION and virtualHosted=true may follow the question mark")
		}
	}
	return store, strings.Trim(u.Path, "/"), nil
}
