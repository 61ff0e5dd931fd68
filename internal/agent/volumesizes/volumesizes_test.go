package volumesizes

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeVolumesDelayNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const walkTime = time.Minute
		names := []string{"large", "small"}
		var walks, smallSize atomic.Int64
		meter := newMeter(func() []string { return names }, func(volume string) int64 {
			if volume == "small" {
				return smallSize.Load()
			}
			time.Sleep(walkTime)
			return walks.Add(1) << 30
		})

		smallSize.Store(1)
		begun := time.Now()
		sizes := meter.sizes(t.Context())
		large, listed := sizes["large"]
		if time.Since(begun) > answerTime || sizes["small"].Bytes != 1 || !listed || !large.Measured.IsZero() {
			t.Errorf("the first answer is %v, after %s", sizes, time.Since(begun))
		}

		smallSize.Store(2)
		for range pauseFactor {
			time.Sleep(walkTime)
			sizes = meter.sizes(t.Context())
		}
		if sizes["small"].Bytes != 2 || sizes["large"].Bytes != 1<<30 {
			t.Errorf("during the pause, the answer is %v", sizes)
		}

		time.Sleep(walkTime)
		meter.sizes(t.Context())
		time.Sleep(walkTime)
		names = []string{"large"}
		if sizes = meter.sizes(t.Context()); len(sizes) != 1 || sizes["large"].Bytes != 2<<30 {
			t.Errorf("after the pause and a deletion, the answer is %v", sizes)
		}
	})
}
