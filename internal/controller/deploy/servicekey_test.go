package deploy

import (
	"testing"

	"devctl/internal/api/servicekey"
)

func TestRotatedServiceKeyIsKept(t *testing.T) {
	t.Parallel()
	rotated := servicekey.Rotate("first", nil)
	for name, tc := range map[string]struct {
		stored, sent string
		refused      bool
	}{
		"a new stack":  {sent: "first"},
		"a rotation":   {stored: "first", sent: rotated},
		"the same key": {stored: rotated, sent: rotated},
		"no key":       {stored: rotated},
		"an old state": {stored: rotated, sent: "first", refused: true},
	} {
		if err := checkServiceKey(tc.stored, tc.sent); (err != nil) != tc.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
