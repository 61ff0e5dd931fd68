package stacks

import (
	"strings"
	"testing"
)

func TestWrongBackupsOfServers(t *testing.T) {
	t.Parallel()
	for backups, want := range map[string]string{
		"{bucket: shop}":                                            "backups.endpoint: is missing",
		"{endpoint: https://s3.example.com}":                        "backups.bucket: is missing",
		"{bucket: shop, endpoint: https://s3.example.com/shop}":     "without the bucket",
		"{bucket: shop, endpoint: https://s3.example.com, keep: 3}": "must be left out with a bucket",
	} {
		_, err := Parse("spec", []byte(oneServer+"  devctl:backups: "+backups+"\n"), "prod")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", backups, err, want)
		}
	}
}

func TestBucketNextToALongName(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 62)
	one, other := BucketNextTo(long+"1", "backups"), BucketNextTo(long+"2", "backups")
	if len(one) != 63 || one == other || !strings.HasSuffix(one, "-backups") {
		t.Errorf("the buckets are %s and %s", one, other)
	}
}
