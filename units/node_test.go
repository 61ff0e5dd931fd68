package units

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
)

// These are for the tests that also import the packages of products.
var NFT, Write = nft, write

// TestEtcdSeesOnlyItsKeys checks that a vulnerability in etcd does not expose the CA's key or the controller's.
func TestEtcdSeesOnlyItsKeys(t *testing.T) {
	t.Parallel()
	text := NodeArgs{EtcdImage: "localhost/devctl/etcd:x"}.etcd().Text
	for _, secret := range []string{"ca.key", "controller.", "node.key", "=" + api.PKIDir + ":", "=" + api.NodePKIDir + ":"} {
		if strings.Contains(text, secret) {
			t.Errorf("etcd's unit names %q", secret)
		}
	}
}

func write(t *testing.T, file, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
