package stacks

import (
	"strings"

	"devctl/api"
)

const (
	backupsBucket   = "devctl:backups.bucket"
	backupsKeep     = "devctl:backups.keep"
	backupsEndpoint = "devctl:backups.endpoint"
	backupsRegion   = "devctl:backups.region"
	backupsVirtual  = "devctl:backups.virtualHosted"
)

// storeKeys say where the bucket for backups is, for a provider that has no buckets.
var storeKeys = []key{
	{path: backupsEndpoint, provider: ProviderServers, example: "https://s3.example.com",
		doc: "URL of the S3-compatible store that has the bucket. Its key is in the secrets " +
			api.SecretStoreAccessKey + " and " + api.SecretStoreSecretKey + ".",
		want:    "the URL of an S3-compatible store without the bucket, for example https://s3.example.com",
		pattern: `^https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[1-9][0-9]{0,4})?/?$`,
		field:   func(s *Spec) any { return &s.Backups.Endpoint }},
	{path: backupsRegion, provider: ProviderServers, example: "eu-central-1",
		doc:     "Region of the bucket. Default: the one in an endpoint such as https://s3.eu-central-1.example.com, or us-east-1.",
		want:    "the store's name for a region, for example eu-central-1",
		pattern: `^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`,
		field:   func(s *Spec) any { return &s.Backups.Region }},
	{path: backupsVirtual, provider: ProviderServers, example: false,
		doc:   "Puts the bucket's name into the host, for stores that refuse it in the path.",
		want:  "true or false",
		field: func(s *Spec) any { return &s.Backups.VirtualHosted }},
}

func storeSecret(name, doc string) Secret {
	return Secret{
		Key: name, Doc: doc, Config: SecretNamespace + ":" + name, Providers: []string{ProviderServers},
		want: "up to 512 letters, digits and punctuation marks", pattern: `^[!-~]{1,512}$`,
	}
}

var (
	storeAccessKey = storeSecret(api.SecretStoreAccessKey, "Only with "+backupsEndpoint+": ID of the bucket's access key.")
	storeSecretKey = storeSecret(api.SecretStoreSecretKey, "Secret key for "+api.SecretStoreAccessKey+".")
)

// BucketNextTo returns the default name of a bucket that outlives a cloud stack. It follows from the stack's own bucket,
// so the spec is enough to find it after a loss.
func BucketNextTo(own, purpose string) string {
	const longest, hashLength = 63, 8
	suffix := "-" + purpose
	if len(own+suffix) > longest {
		suffix = "-" + api.HashOf(own)[:hashLength] + suffix
		own = strings.TrimRight(own[:longest-len(suffix)], "-.")
	}
	return own + suffix
}

// fillInKeptBackups sets the defaults for a stack that also takes backups without a bucket.
func (s *Spec) fillInKeptBackups() {
	setDefault(&s.Backups.Every, "6h")
	if s.Backups.Bucket == "" {
		setDefault(&s.Backups.Keep, 28)
	}
}

func (l *loader) validateBackupStore() {
	has := l.spec.source.has
	if !has(backupsBucket) && !has(backupsEndpoint) && !has(backupsRegion) && !has(backupsVirtual) {
		return
	}
	for _, path := range []string{backupsBucket, backupsEndpoint} {
		if !has(path) {
			l.missing(path, l.keys[path].want)
		}
	}
	if has(backupsKeep) {
		l.invalid(backupsKeep, "given", "must be left out with a bucket, whose own rule deletes old backups")
	}
}
