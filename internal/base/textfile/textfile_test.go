package textfile

import (
	"crypto/rand"
	"errors"
	"testing"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for _, data := range []string{"é\n", "é\r", "\ufeffé\n", "\xff\xfe\xe9\x00\n\x00", "\xfe\xff\x00\xe9\x00\n"} {
		if got, err := Decode([]byte(data)); string(got) != "é\n" {
			t.Errorf("%q: %q, %v", data, got, err)
		}
	}
	if _, err := Decode([]byte("caf\xe9")); !errors.Is(err, ErrEncoding) {
		t.Errorf("Latin-1: %v", err)
	}
	endless, _ := Head(rand.Reader)
	if _, err := Decode(endless); !errors.Is(err, ErrLarge) {
		t.Errorf("an endless file: %v", err)
	}
}
