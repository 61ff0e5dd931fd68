package drafts

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/stacks"
)

func TestDraftOnServers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	project, err := stacks.FindProject(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, app := range []App{{}, {Redis: true, Parts: []AppPart{{Files: []string{dir + "/compose.yaml"}}}}} {
		answers := Answers{Servers: []stacks.Server{{SSH: "admin@203.0.113.1:2222"}}}
		d, err := New(project, Request{Dir: dir, Stack: "prod", From: stacks.ProviderServers, App: app, Answers: answers})
		if err != nil {
			t.Fatal(err)
		}
		if got, want := d.Spec.Servers.String(), "{main-1: {ssh: admin@203.0.113.1:2222, address: 203.0.113.1}}"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestBackupsOfServers(t *testing.T) {
	t.Parallel()
	store := api.ObjectStore{Endpoint: "http://nas:3900", Region: "garage", VirtualHosted: true}
	for answer, want := range map[string]api.BackupSpec{
		"": {Minutes: 360, Keep: 28},
		"http://nas:3900/shop?region=garage&virtualHosted=true": {Minutes: 360, Folder: "s3://shop/prod", Store: store},
	} {
		dir := t.TempDir()
		answers := Answers{Servers: []stacks.Server{{SSH: "root@203.0.113.1"}}, Backups: answer}
		draft, err := New(findProject(t, dir), Request{Dir: dir, Stack: "prod", From: stacks.ProviderServers, Answers: answers})
		if err != nil {
			t.Fatal(err)
		}

		spec := draft.Spec
		if d := spec.Deployment(api.ServiceImages{}, nil); d.Backups != want || d.Images.Source != api.DepotImages {
			t.Errorf("%q: got %+v, and images from %q", answer, d.Backups, d.Images.Source)
		}
		needsKey := slices.ContainsFunc(spec.Secrets(), func(s stacks.Secret) bool { return s.Key == api.SecretStoreSecretKey })
		if needsKey != (answer != "") {
			t.Errorf("%q: it needs a key: %v", answer, needsKey)
		}
	}
}
