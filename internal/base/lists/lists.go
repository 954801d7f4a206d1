// Package lists has the operations on slices that package slices lacks. None of them changes an element of its argument.
package lists

import (
	"cmp"
	"slices"
	"strings"
)

// Map converts every element. The result is never nil.
func Map[From, To any](list []From, convert func(From) To) []To {
	converted := make([]To, len(list))
	for i, element := range list {
		converted[i] = convert(element)
	}

	return converted
}

// Filter returns the elements to keep in a new slice, or nil if there are none.
func Filter[T any](list []T, keep func(T) bool) []T {
	var kept []T
	for _, element := range list {
		if keep(element) {
			kept = append(kept, element)
		}
	}

	return kept
}

// Without is slices.DeleteFunc on a copy. The result is nil only if the list is.
func Without[List ~[]T, T any](list List, matches func(T) bool) List {
	return slices.DeleteFunc(slices.Clone(list), matches)
}

// Except returns a copy of the list without the elements that equal unwanted. The result is nil only if the list is.
func Except[T comparable](list []T, unwanted T) []T {
	return Without(list, func(element T) bool { return element == unwanted })
}

// Head returns the first elements, at most limit of them. It does not copy them.
func Head[List ~[]T, T any](list List, limit int) List { return list[:min(len(list), limit)] }

// FilterMap converts the elements for which pick reports true. The result is nil if there are none.
func FilterMap[From, To any](list []From, pick func(From) (To, bool)) []To {
	var picked []To
	for _, element := range list {
		if converted, ok := pick(element); ok {
			picked = append(picked, converted)
		}
	}

	return picked
}

// Count returns the number of elements that match.
func Count[T any](list []T, matches func(T) bool) (count int) {
	for _, element := range list {
		if matches(element) {
			count++
		}
	}

	return count
}

// Find returns the first element that matches, or the zero value and false.
func Find[T any](list []T, matches func(T) bool) (found T, ok bool) {
	if at := slices.IndexFunc(list, matches); at >= 0 {
		return list[at], true
	}

	return found, false
}

// FindPointer is Find for elements that are large, or that the caller changes. It returns nil if none matches.
func FindPointer[T any](list []T, matches func(*T) bool) *T {
	for i := range list {
		if matches(&list[i]) {
			return &list[i]
		}
	}

	return nil
}

// Set returns the keys of the elements as a set.
func Set[T any, K comparable](list []T, key func(T) K) map[K]bool {
	set := make(map[K]bool, len(list))
	for _, element := range list {
		set[key(element)] = true
	}

	return set
}

// Union returns each element of the lists once, sorted, in a new slice. It is nil if there are none.
func Union[T cmp.Ordered](all ...[]T) []T {
	union := slices.Concat(all...)
	slices.Sort(union)

	return slices.Compact(union)
}

// AppendNew appends those elements that the list does not have yet.
func AppendNew[T comparable](list []T, elements ...T) []T {
	for _, element := range elements {
		if !slices.Contains(list, element) {
			list = append(list, element)
		}
	}

	return list
}

// Convert converts between strings and names, such as those of nodes. The result is never nil.
func Convert[To, From ~string](names []From) []To {
	return Map(names, func(name From) To { return To(name) })
}

// Join is strings.Join for names.
func Join[Name ~string](names []Name, separator string) string {
	return strings.Join(Convert[string](names), separator)
}
