package pacemaker

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// infinity is Pacemaker's highest score.
const infinity = 1_000_000

// element is a tag of the CIB. It records what the translation has read, and the verdict reports the rest as lost.
type element struct {
	name       string
	line       int
	attributes []attribute
	children   []*element
	// template is the ID of the template from which a primitive has inherited.
	template string
	isRead   bool
}

type attribute struct {
	name, value string
	isRead      bool
}

func (e *element) has(name string) bool {
	return slices.ContainsFunc(e.attributes, func(a attribute) bool { return a.name == name })
}

// get reads an attribute. A missing element has none.
func (e *element) get(name string) string {
	if e == nil {
		return ""
	}
	for i, a := range e.attributes {
		if a.name == name {
			e.attributes[i].isRead = true

			return a.value
		}
	}

	return ""
}

func (e *element) remove(name string) {
	e.attributes = slices.DeleteFunc(e.attributes, func(a attribute) bool { return a.name == name })
}

// each reads the children that have one of the names.
func (e *element) each(names ...string) []*element {
	var found []*element
	for _, child := range e.children {
		if slices.Contains(names, child.name) {
			found = append(found, child)
			child.isRead = true
		}
	}

	return found
}

// below reads the children of the sections with a name.
func (e *element) below(section string, names ...string) []*element {
	var found []*element
	for _, child := range e.each(section) {
		found = append(found, child.each(names...)...)
	}

	return found
}

// settle reads the whole element, for a finding that covers it.
func (e *element) settle() {
	e.isRead = true
	for i := range e.attributes {
		e.attributes[i].isRead = true
	}
	for _, child := range e.children {
		child.settle()
	}
}

func (e *element) contains(name string) bool {
	return slices.ContainsFunc(e.children, func(child *element) bool { return child.name == name || child.contains(name) })
}

func (e *element) index(byID map[string]*element) map[string]*element {
	if id := e.get("id"); id != "" && byID[id] == nil {
		byID[id] = e
	}
	for _, child := range e.children {
		child.index(byID)
	}

	return byID
}

// settings are the nvpair elements of one owner by name.
type settings map[string]*element

// settings returns the pairs of the sets with a name, and leaves sets with a rule unread. As in Pacemaker, the set with the highest
// score wins, and then the first one. Overridden pairs are returned too.
func (e *element) settings(name string) (effective settings, overridden []*element) {
	sets := lists.Without(e.children, func(set *element) bool { return set.name != name || set.contains("rule") })
	slices.SortStableFunc(sets, func(a, b *element) int { return cmp.Compare(score(b.get("score")), score(a.get("score"))) })
	effective = settings{}
	for _, set := range sets {
		set.isRead = true
		set.get("score")
		for _, pair := range set.children {
			switch key := pair.get("name"); {
			case pair.name != "nvpair":
			case effective[key] != nil:
				overridden = append(overridden, pair)
			default:
				effective[key] = pair
			}
		}
	}

	return effective, overridden
}

// take reads and removes the pairs with the names, which are spellings of one setting. It returns the first value.
func (s settings) take(names ...string) string {
	var value string
	for _, name := range names {
		if pair := s[name]; pair != nil {
			pair.settle()
			value = cmp.Or(value, pair.get("value"))
			delete(s, name)
		}
	}

	return value
}

func (s settings) peek(name string) string { return s[name].get("value") }

func isTrue(text string) bool  { return isAmong(strings.ToLower(text), "true yes y on 1") }
func isFalse(text string) bool { return isAmong(strings.ToLower(text), "false no n off 0") }

func isAmong(word, words string) bool { return slices.Contains(strings.Fields(words), word) }

func score(text string) int {
	number, _ := strconv.Atoi(strings.Replace(strings.ToUpper(text), "INFINITY", strconv.Itoa(infinity), 1)) // Pacemaker reads 0 too

	return min(max(number, -infinity), infinity)
}

var (
	timePattern    = regexp.MustCompile(`^(\d{1,9}(?:\.\d+)?)\s*(?:(ms|us|s)(?:ec)?|(m)(?:in)?|(h)r?)?$`)
	isoTimePattern = regexp.MustCompile(`^p(?:t((?:\d{1,6}[hms])+)|(\d{1,6}s))$`)
)

// duration reads a time such as 20, 20s, 2min or PT1M.
func duration(text string) (time.Duration, bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	if match := timePattern.FindStringSubmatch(text); match != nil {
		text = match[1] + cmp.Or(match[2], match[3], match[4], "s")
	} else if match := isoTimePattern.FindStringSubmatch(text); match != nil {
		text = match[1] + match[2]
	} else {
		return 0, false
	}
	value, err := time.ParseDuration(text)

	return value, err == nil
}
