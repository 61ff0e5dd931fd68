package redis

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestUntilMark(t *testing.T) {
	t.Parallel()
	mark := strings.Repeat("m", 39) + "k"
	for _, size := range []int{0, 1, 39, 40, 41, 5000, 200000} {
		data := strings.Repeat("m", min(size, 100)) + strings.Repeat("x", max(size-100, 0))
		for name, in := range map[string]io.Reader{
			"at once":       strings.NewReader(data + "x" + mark),
			"in halves":     iotest.HalfReader(strings.NewReader(data + "x" + mark)),
			"byte by byte":  iotest.OneByteReader(strings.NewReader(data + "x" + mark)),
			"with an error": iotest.DataErrReader(strings.NewReader(data + "x" + mark)),
		} {
			got, err := io.ReadAll(&untilMark{in: in, mark: []byte(mark), buffer: make([]byte, 1000)})
			if string(got) != data+"x" || err != nil {
				t.Errorf("%d bytes %s: got %d, %v", size+1, name, len(got), err)
			}
		}
		if _, err := io.ReadAll(&untilMark{in: strings.NewReader(data + "x" + mark[1:]), mark: []byte(mark), buffer: make([]byte, 1000)}); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes without their end: %v", size+1, err)
		}
	}
}
