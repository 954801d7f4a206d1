package edit

import (
	"strings"
	"testing"
)

func TestDataOfAResource(t *testing.T) {
	t.Parallel()
	const before = "[[resource]]\nname = \"db\"\n"
	apply := func(unit, data, text string) (after, outcome string, _ error) {
		e, err := AddService(unit, ServiceFlags{Data: &data})
		if err != nil {
			return "", "", err
		}
		document, err := e.Apply(text, nil)
		if err != nil {
			return "", "", err
		}

		return document.String(), e.Outcome(document), nil
	}
	declared, outcome, err := apply("cssc-resource@db", "disposable", before)
	if err != nil || declared != before+"data = \"disposable\"\n" || !strings.HasSuffix(outcome, "are disposable") {
		t.Errorf("got %q, %q, %v", declared, outcome, err)
	}
	if after, outcome, err := apply("cssc-resource@db.service", "", declared); err != nil || after != before ||
		!strings.HasSuffix(outcome, "are observed") {
		t.Errorf("without the key: got %q, %q, %v", after, outcome, err)
	}
	if _, _, err := apply("cssc-resource@other", "disposable", before); err == nil {
		t.Error("an unknown resource is accepted")
	}
}
