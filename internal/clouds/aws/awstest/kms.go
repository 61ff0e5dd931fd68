package awstest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
)

// KMS starts a mock of KMS. It returns the URL of a key there, and the environment in which pulumi can use it.
//
// Tests that start pulumi often use this key for their states, because each pulumi hashes a passphrase a million times.
func KMS(t *testing.T) (key string, env []string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct{ Plaintext, CiphertextBlob []byte }
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		message.Plaintext, message.CiphertextBlob = message.CiphertextBlob, message.Plaintext
		_ = json.NewEncoder(w).Encode(message) // pulumi reports a broken answer
	}))
	t.Cleanup(server.Close)
	return "awskms://alias/devctl?region=eu-central-1&endpoint=" + server.URL, []string{
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_SESSION_TOKEN=",
		"AWS_PROFILE=", "AWS_DEFAULT_PROFILE=", "AWS_CA_BUNDLE=",
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"AWS_ENDPOINT_URL_KMS=" + server.URL, "AWS_EC2_METADATA_DISABLED=true",
	}
}
