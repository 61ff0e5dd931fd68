package backups

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/ops"
)

func TestDamagedEntryEndsTheTransfer(t *testing.T) {
	controller := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err == nil {
			t.Error("the transfer looks complete")
		}
	}))
	defer controller.Close()
	client := api.NewClient([]string{controller.Listener.Addr().String()}, &tls.Config{InsecureSkipVerify: true})
	defer client.Close()
	restore := PostgresRestore{files: backup.Dir(t.TempDir())}
	restore.Replace = "20260101T000000.000Z"
	damaged := errors.New("the second piece is damaged")

	err := restore.send(t.Context(), ops.Stack{API: client}, func(w io.Writer) error {
		_, err := io.WriteString(w, "the first piece")
		return errors.Join(err, damaged)
	})
	if err == nil || err.Error() != damaged.Error() {
		t.Errorf("got %v, want %v", err, damaged)
	}
}
