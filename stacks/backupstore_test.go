package stacks

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"devctl/api"
)

func TestBackupsOfServers(t *testing.T) {
	t.Parallel()
	store := api.ObjectStore{Endpoint: "http://nas:3900", Region: "garage", VirtualHosted: true}
	for answer, want := range map[string]api.BackupSpec{
		"": {Minutes: 360, Keep: 28},
		"http://nas:3900/shop?region=garage&virtualHosted=true": {Minutes: 360, Folder: "s3://shop/prod", Store: store},
	} {
		var file yaml.Node
		if err := yaml.Unmarshal([]byte(oneServer), &file); err != nil {
			t.Fatal(err)
		}
		if err := setBackups(entry(file.Content[0], "config"), &Spec{Provider: ProviderServers}, answer); err != nil {
			t.Fatal(err)
		}
		spec, err := Parse("spec", encodeYAML(&file), "prod")
		if err != nil {
			t.Fatal(err)
		}
		if d := spec.Deployment(api.ServiceImages{}, nil); d.Backups != want || d.Images.Source != api.DepotImages {
			t.Errorf("%q: got %+v, and images from %q", answer, d.Backups, d.Images.Source)
		}
		needsKey := slices.ContainsFunc(spec.Secrets(), func(s Secret) bool { return s.Key == api.SecretStoreSecretKey })
		if needsKey != (answer != "") {
			t.Errorf("%q: it needs a key: %v", answer, needsKey)
		}
	}
}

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
	one, other := bucketNextTo(long+"1", "backups"), bucketNextTo(long+"2", "backups")
	if len(one) != 63 || one == other || !strings.HasSuffix(one, "-backups") {
		t.Errorf("the buckets are %s and %s", one, other)
	}
}
