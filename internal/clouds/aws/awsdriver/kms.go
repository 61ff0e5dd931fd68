package awsdriver

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/kms"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// kmsKey is a key in AWS KMS.
type kmsKey struct {
	id, region, endpoint string
	context              map[string]string // the key's policy may require it
}

// newKMSKey takes the part of Pulumi's URL after awskms://.
func newKMSKey(address string) driver.Cipher { return parseKey(address) }

// keyOf returns the key that encrypts the secrets in a stack's state.
func keyOf(spec *stacks.Spec) (key kmsKey, found bool) {
	address, found := strings.CutPrefix(spec.State.Secrets, "awskms://")
	return parseKey(address), found
}

func parseKey(address string) kmsKey {
	id, rest, _ := strings.Cut(strings.TrimPrefix(address, "/"), "?")
	query, _ := url.ParseQuery(rest) // Pulumi reports an invalid one
	key := kmsKey{id: id, region: query.Get("region"), endpoint: query.Get("endpoint"), context: map[string]string{}}
	for parameter := range query {
		if name, found := strings.CutPrefix(parameter, "context_"); found {
			key.context[name] = query.Get(parameter)
		}
	}
	return key
}

func (k kmsKey) client(ctx context.Context) (*kms.Client, error) {
	client, err := newClient(ctx, k.region)
	if err != nil {
		return nil, err
	}
	client.Region = cmp.Or(k.region, client.Settings.Region)
	return kms.NewFromConfig(client.Config("kms"), func(o *kms.Options) {
		if k.endpoint != "" {
			o.BaseEndpoint = &k.endpoint
		}
	}), nil
}

func (k kmsKey) Encrypt(ctx context.Context, plain []byte) ([]byte, error) {
	client, err := k.client(ctx)
	if err != nil {
		return nil, err
	}
	out, err := client.Encrypt(ctx, &kms.EncryptInput{KeyId: &k.id, Plaintext: plain, EncryptionContext: k.context})
	if err != nil {
		return nil, fmt.Errorf("encrypt with the KMS key %s: %w", k.id, aws.Cause(err))
	}
	return out.CiphertextBlob, nil
}

func (k kmsKey) Decrypt(ctx context.Context, sealed []byte) ([]byte, error) {
	client, err := k.client(ctx)
	if err != nil {
		return nil, err
	}
	out, err := client.Decrypt(ctx, &kms.DecryptInput{KeyId: &k.id, CiphertextBlob: sealed, EncryptionContext: k.context})
	if err != nil {
		return nil, fmt.Errorf("decrypt with the KMS key %s: %w", k.id, aws.Cause(err))
	}
	return out.Plaintext, nil
}
