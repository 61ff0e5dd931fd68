package drafts

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/components"
	"devctl/internal/base/yamledit"
	"devctl/stacks"
)

// newBucket returns a name for a stack's own bucket. The default depends on the domain, so a new domain would replace
// the bucket. The names of all accounts share one namespace, so part of it is random.
func newBucket(stack string) string {
	return api.ResourceName(stack, strings.ToLower(rand.Text()[:components.HashLength]))
}

// nameBuckets gives a cloud stack the buckets that neither the answers nor a copied spec name. On AWS, a state in a new
// bucket gets a KMS key.
func nameBuckets(config *yaml.Node, model *stacks.Spec, r Request) {
	own := yamledit.Entry(config, "devctl:"+model.Provider, "bucket").Value
	if yamledit.Entry(config, "devctl:backups", "bucket").Value == "" {
		yamledit.SetKey(config, "devctl:backups.bucket", stacks.BucketNextTo(own, "backups"))
	}

	region, _ := model.Bucket()
	region = cmp.Or(r.Answers.Region, region)
	state := r.Answers.State
	if state == "" && model.State.Backend == "" {
		state = stacks.BucketNextTo(own, "state")
		yamledit.SetKey(config, "devctl:state.backend", stacks.BackendURL(model.Provider, region, state))
	}
	if model.Provider == stacks.ProviderAWS && state != "" && !strings.Contains(state, "://") {
		yamledit.SetKey(config, "devctl:state.secrets", "awskms://alias/"+api.ResourceName(r.Stack)+"?region="+region)
	}
}

// setBackups writes Answers.Backups to a spec.
func setBackups(config *yaml.Node, model *stacks.Spec, answer string) error {
	if answer == "" || !model.Facts().Depot {
		yamledit.SetKey(config, "devctl:backups.bucket", answer)
		return nil
	}

	store, bucket, err := api.ParseObjectURL(answer)
	if err == nil && bucket == "" {
		err = errors.New("it names no bucket")
	}
	if err != nil {
		return fmt.Errorf("the place for backups must be a URL such as https://s3.example.com/BUCKET: %w", err)
	}

	for _, copied := range []string{"devctl:backups.keep", "devctl:backups.region", "devctl:backups.virtualHosted"} {
		yamledit.RemoveKey(config, copied)
	}
	yamledit.SetKey(config, "devctl:backups.bucket", bucket)
	yamledit.SetKey(config, "devctl:backups.endpoint", store.Endpoint)
	yamledit.SetKey(config, "devctl:backups.region", store.Region)
	if store.VirtualHosted {
		return yamledit.Entry(config, "devctl:backups", "virtualHosted").Encode(true)
	}
	return nil
}
