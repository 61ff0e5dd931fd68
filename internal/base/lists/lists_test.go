package lists

import (
	"slices"
	"strconv"
	"testing"
)

func TestLists(t *testing.T) {
	items, even := []int{1, 2, 3, 4}, func(n int) bool { return n%2 == 0 }
	if got := Map(Filter(items, even), strconv.Itoa); !slices.Equal(got, []string{"2", "4"}) || items[0] != 1 {
		t.Errorf("got %q from %v", got, items)
	}
	if Filter([]int{1}, even) != nil || Map([]int{}, even) != nil {
		t.Error("an empty result is not nil, which changes its JSON")
	}
	if got := Keys(map[int]bool{3: true, 1: true}, map[int]bool{2: false, 3: false}); !slices.Equal(got, items[:3]) {
		t.Errorf("Keys returned %v", got)
	}
	if got := Without(items, []int{4, 5}); !slices.Equal(got, items[:3]) {
		t.Errorf("Without returned %v", got)
	}
	if got := Union([]int{4, 2}, nil, items); !slices.Equal(got, items) {
		t.Errorf("Union returned %v", got)
	}
	if got := Count(items[:3], even); got != 1 {
		t.Errorf("Count returned %d", got)
	}
	if got, found := Find(items, even); got != 2 || !found {
		t.Errorf("Find returned %d, %v", got, found)
	}
	if _, found := Find(items[:1], even); found {
		t.Error("Find found an item that does not match")
	}
}
