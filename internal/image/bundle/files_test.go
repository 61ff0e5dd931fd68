package bundle

import (
	"errors"
	"io"
	"testing"
)

func TestFilesOfSnippets(t *testing.T) {
	b := serve(t)
	s, _ := b.store(t)
	file := at(name)
	file.Key = "artifacts/agent"
	put := func(result error) error {
		return s.PutFile(t.Context(), file, func(w io.Writer) error {
			_, err := io.WriteString(w, "agent")
			return errors.Join(err, result)
		})
	}

	refused := errors.New("wrong hash")
	if err := put(refused); !errors.Is(err, refused) || b.puts > 0 {
		t.Fatalf("a refused file gives %v, after %d uploads", err, b.puts)
	}
	if err := errors.Join(put(nil), put(refused)); err != nil || string(b.content(t, file.Key)) != "agent" {
		t.Fatalf("store a file, and keep it: %v", err)
	}
	if acl := b.put.Get("X-Amz-Acl"); acl != "public-read" || len(left(t, s)) > 0 {
		t.Errorf("its ACL is %q, and this machine has %q", acl, left(t, s))
	}

	err := s.DeleteFile(t.Context(), file)
	if found, _ := s.Exists(t.Context(), file); err != nil || found {
		t.Errorf("the deleted file exists: %t, %v", found, err)
	}
}
