package cloudcmd_test

import (
	"path"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/program"
)

// opensNextBackup reports whether a cipher decrypts the key that the controllers put into their next backup.
func opensNextBackup(t *testing.T, w *clitest.World, cipher driver.Cipher) bool {
	t.Helper()
	sealed, err := w.Cluster.BackupSecrets(t.Context())
	if err != nil || sealed == nil {
		t.Fatalf("the controllers have no encrypted key: %v", err)
	}
	key, err := cipher.Decrypt(t.Context(), sealed.WrappedKey)
	return err == nil && string(key) == "simulated"
}

func passphrase(t *testing.T, printed string) driver.Cipher {
	return engine.Passphrase{Options: engine.Options{Home: t.TempDir(), Passphrase: strings.TrimSpace(printed)}}
}

func TestInitChoosesWhatEncryptsTheState(t *testing.T) {
	for flags, want := range map[string]string{
		"--from aws --region eu-north-1":        "awskms://alias/devctl-live?region=eu-north-1",
		"--from aws --state file:///srv/states": "",
		"--from digitalocean":                   "",
	} {
		w, _ := newWorld(t, stacks.ProviderAWS, "")
		w.Run(strings.Fields("stack init live --size small "+flags)...).Want(t, 0)
		state := w.Spec("live").State
		if strings.TrimPrefix(state.Secrets, "passphrase") != want || state.Backend == "" {
			t.Errorf("%s writes %+v", flags, state)
		}
	}
}

func TestTheKMSKeyOpensBackups(t *testing.T) {
	key, _ := awstest.KMS(t)
	w, _ := newWorld(t, stacks.ProviderAWS, "  devctl:state: {secrets: '"+key+"'}\n")
	completeBackups(w)
	w.Run("up", "--yes").Want(t, 0)

	if !opensNextBackup(t, w, clouds.Cipher(key)) {
		t.Error("KMS does not decrypt the key of the backups")
	}
}

func TestANewPassphraseOpensBackups(t *testing.T) {
	w, _ := newWorld(t, stacks.ProviderAWS, "")
	w.Environ["DEVCTL_BIN_DIR"] = path.Dir(program.Built(t, "pulumi"))
	completeBackups(w)
	w.Run("up", "--yes").Want(t, 0)
	old := passphrase(t, w.Run("stack", "passphrase").Want(t, 0).Out)
	if !opensNextBackup(t, w, old) {
		t.Fatal("the first passphrase does not open the backups")
	}

	rotated := passphrase(t, w.Run("stack", "passphrase", "--rotate", "--yes").Want(t, 0, "Backed up stack prod").Out)
	if !opensNextBackup(t, w, rotated) || opensNextBackup(t, w, old) {
		t.Error("the backups must open with the new passphrase alone")
	}
}
