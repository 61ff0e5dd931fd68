package bytesize

import "testing"

func TestSizes(t *testing.T) {
	for _, tc := range []struct {
		bytes          int64
		exact, rounded string
	}{
		{1, "1B", "1 KiB"},
		{1025, "1025B", "2 KiB"},
		{1023 << 10, "1023KiB", "1023 KiB"},
		{64 << 20, "64MiB", "64 MiB"},
		{1536 << 20, "1536MiB", "1.5 GiB"},
		{1 << 40, "1024GiB", "1024.0 GiB"},
	} {
		parsed, valid := Parse(tc.exact)
		if !valid || parsed != tc.bytes || Exact(tc.bytes) != tc.exact || Rounded(tc.bytes) != tc.rounded {
			t.Errorf("%+v: got %d, %s and %s", tc, parsed, Exact(tc.bytes), Rounded(tc.bytes))
		}
	}
	for _, text := range []string{"", "0", "-1", "KiB", "4KB", "1.5MiB", "1 MiB", "8589934592GiB"} {
		if got, valid := Parse(text); valid {
			t.Errorf("%q is %d bytes, want it refused", text, got)
		}
	}
}
