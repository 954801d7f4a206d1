package compare

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func load(t *testing.T, text string) Row {
	t.Helper()
	rows, err := Load(fstest.MapFS{"some/case.txt": {Data: []byte(text)}})
	if err != nil {
		t.Fatal(err)
	}

	return rows[0]
}

func repository(t *testing.T) ([]Row, Known) {
	t.Helper()
	rows, err := Load(os.DirFS("scenarios"))
	if err != nil {
		t.Fatal(err)
	}
	known, err := ParseKnown(read(t, "known-losses.txt"), rows)
	if err != nil {
		t.Fatal(err)
	}

	return rows, known
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}

func TestEachKindOfClusterHasAnImportantRow(t *testing.T) {
	rows, _ := repository(t)
	for _, kind := range []string{three, hold, available, witnessed, fenced} {
		if !slices.ContainsFunc(rows, func(r Row) bool { return r.Cluster == kind && r.IsImportant }) {
			t.Errorf("the release check plays no row of the kind %s", kind)
		}
	}
}

func TestMistakesInAScenarioAreRefused(t *testing.T) {
	const head = "cluster three\nservice nginx\n"
	for text, want := range map[string]string{
		"service nginx\n+1s end":                        "cluster is missing",
		"cluster pair\nservice nginx\n+1s end":          `"pair" is not one of three`,
		"cluster three\nservice cron\n+1s end":          "no service has a client",
		"cluster three\nservice mariadb role=all":       "has no option role=all",
		head + "service backup.timer once":              "has no option once",
		head + "+1s power-cut? n1":                      "no manager can refuse",
		head + "expect outage=nan\n+1s end":             "no number",
		head + "+1s heal":                               "must be end",
		head + "+1s end\n+1s end":                       "must be end",
		head + "1s end":                                 "line 3",
		head + "+1s powercut n1":                        `no step "powercut"`,
		head + "+1s power-cut n4":                       `"n4" is not one of`,
		head + "+1s power-cut n1 n2":                    "too many words",
		head + "+1s service n1 restart ngnix":           "is not one of nginx.service",
		head + "+1s drop n1 30":                         "does not match",
		head + "expect outage=1m\n+1s end":              "no number",
		head + "expect downtime=1s\n+1s end":            "is not one of outage",
		head + "+1s end\n-- etc/nginx/nginx.conf --\nx": "absolute path",
	} {
		_, err := Load(fstest.MapFS{"some/case.txt": {Data: []byte(text)}})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "some/case.txt") {
			t.Errorf("%q: got %v, want the file and %q", text, err, want)
		}
	}
}

func TestSystemsOfARow(t *testing.T) {
	for text, want := range map[string]string{
		"cluster three\nservice nginx":          "cssc released keepalived",
		"cluster available\nservice nginx":      "cssc released keepalived",
		"cluster fence\nservice nginx":          "cssc released pacemaker",
		"cluster witness\nservice redis-server": "cssc released pacemaker",
	} {
		if got := strings.Join(load(t, text+"\n+1s end").Systems(), " "); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
