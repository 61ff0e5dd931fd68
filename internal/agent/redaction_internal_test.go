package agent

import (
	"testing"

	"devctl/api"
)

func TestReportsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	version := func(hash, token string) api.Assignment {
		return api.Assignment{Unit: "app-web-1.service", Hash: hash, Instance: &api.Instance{SecretTexts: []string{token}}}
	}
	crash := api.UnitStatus{Name: "app-web-1.service", Message: "production refuses sk_live_2 and --token=second", Cause: "web expects second"}
	secrets := unitSecrets{}

	secrets.note(version("2", "second"), []string{"production", "sk_live_2"})
	secrets.note(version("1", "first"), []string{"production", "sk_live_1"}) // the rollback
	secrets.keepOnly([]string{"app-web-1.service"})

	got := secrets.masked(crash)
	if got.Message != "production refuses [secret] and --token=[secret]" || got.Cause != "web expects [secret]" {
		t.Errorf("got %q and %q", got.Message, got.Cause)
	}
	if secrets.keepOnly(nil); len(secrets) > 0 {
		t.Error("the secrets of a removed unit stay in memory")
	}
}
