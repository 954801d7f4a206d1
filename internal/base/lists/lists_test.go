package lists_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

func TestOperationsKeepTheOrderAndTheirArgument(t *testing.T) {
	t.Parallel()
	numbers, isEven := []int{3, 4, 1, 2}, func(n int) bool { return n%2 == 0 }
	if got := lists.Map(numbers, strconv.Itoa); !slices.Equal(got, []string{"3", "4", "1", "2"}) {
		t.Errorf("Map = %q", got)
	}
	if got := lists.Filter(numbers, isEven); !slices.Equal(got, []int{4, 2}) {
		t.Errorf("Filter = %v", got)
	}
	if got := lists.FilterMap(numbers, func(n int) (string, bool) { return strconv.Itoa(n), isEven(n) }); !slices.Equal(got, []string{"4", "2"}) {
		t.Errorf("FilterMap = %v", got)
	}
	if got := lists.Without(numbers, isEven); !slices.Equal(got, []int{3, 1}) {
		t.Errorf("Without = %v", got)
	}
	if got := lists.Except([]int{3, 1, 3}, 3); !slices.Equal(got, []int{1}) {
		t.Errorf("Except = %v", got)
	}
	if short, all := lists.Head(numbers, 1), lists.Head(numbers, 9); !slices.Equal(short, []int{3}) || !slices.Equal(all, numbers) {
		t.Errorf("Head = %v and %v", short, all)
	}
	if got := lists.Set(numbers, strconv.Itoa); len(got) != 4 || !got["3"] {
		t.Errorf("Set = %v", got)
	}
	if got := lists.Count(numbers, isEven); got != 2 {
		t.Errorf("Count = %v", got)
	}
	if got, ok := lists.Find(numbers, isEven); got != 4 || !ok {
		t.Errorf("Find = %v, %v", got, ok)
	}
	if got := lists.FindPointer(numbers, func(n *int) bool { return isEven(*n) }); got != &numbers[1] {
		t.Errorf("FindPointer = %v, want %v", got, &numbers[1])
	}
	if got := lists.Union(numbers, []int{5, 3}); !slices.Equal(got, []int{1, 2, 3, 4, 5}) {
		t.Errorf("Union = %v", got)
	}
	if lists.Union([]int{}) != nil || lists.FindPointer(numbers, func(*int) bool { return false }) != nil {
		t.Error("want nil from Union and FindPointer")
	}
	if got := lists.AppendNew(numbers, 1, 5, 5); !slices.Equal(got, []int{3, 4, 1, 2, 5}) {
		t.Errorf("AppendNew = %v", got)
	}
	if _, ok := lists.Find(nil, isEven); ok || lists.Map(nil, strconv.Itoa) == nil || lists.Filter([]int{1}, isEven) != nil {
		t.Error("want nothing from Find, an empty list from Map and nil from Filter")
	}
}
