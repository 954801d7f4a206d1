package pacemaker_test

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
)

// badInput maps a file to the beginning of its error.
func badInput() map[string]string {
	const bomb = "<?xml version='1.0'?>\n<!DOCTYPE cib [<!ENTITY a 'aaaa'><!ENTITY b '&a;&a;&a;'>]>\n<cib>&b;</cib>"

	return map[string]string{
		"":                                   "cib.xml:1: the file has no CIB",
		bomb:                                 "cib.xml:2: a CIB has no DOCTYPE",
		"#!/bin/sh\n\npcs resource create a": "cib.xml:3: this is a script for pcs",
		"# ours\r\nprimitive a IPaddr2":      "cib.xml:2: this is the syntax of crm",
		"\n{% for a in b %}":                 "cib.xml:2: this is a template",
		"<cib>\n<a b='{{ vip }}'/></cib>":    "cib.xml:2: this is a template",
		"<cib>\n<a b='<%= vip %>'/></cib>":   "cib.xml:2: this is a template",
		"<cib>\n\n{% if a %}</cib>":          "cib.xml:3: this is a template",
		"<cib>\n<a b='x&hunter2'/></cib>":    "cib.xml:2: not valid XML: write & as &amp;",
		"<cib>\n<configuration>\n</cib>":     "cib.xml:3: not valid XML",
		"<cib>\n<status>\n":                  "cib.xml:3: not valid XML",
		"<cib/>\n<cib/>":                     "cib.xml:2: a second document",
		"<cib/>":                             "cib.xml:1: want one <configuration>",
		"\n<html/>":                          "cib.xml:2: want <cib>",
		"[cluster]":                          "cib.xml:1: this is not XML",
		strings.Repeat("<cib>", 10_000):      "cib.xml:1: elements are nested",
		"<cib>\n<a id-ref='b'/></cib>":       "cib.xml:2: id-ref refers to",

		"<cib><a id='a'>\n<b id-ref='a'/><b id-ref='a'/></a></cib>": "cib.xml:2: ",
		cib(strings.Repeat(unit("a"), 1000), "", ""):                "cib.xml:2: the CIB has more than",
	}
}

func TestBadInputNamesTheLine(t *testing.T) {
	t.Parallel()
	for text, want := range badInput() {
		_, err := pacemaker.Translate("cib.xml", strings.NewReader(text), pacemaker.Options{})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.80q: got %v, want %s", text, err, want)
		}
	}
}

type endless struct{}

func (endless) Read(buffer []byte) (int, error) {
	for i := range buffer {
		buffer[i] = ' '
	}

	return len(buffer), nil
}

func TestHugeFileIsNotReadToItsEnd(t *testing.T) {
	t.Parallel()
	input := &io.LimitedReader{R: endless{}, N: 100 << 20}
	_, err := pacemaker.Translate("cib.xml", input, pacemaker.Options{})
	if err == nil || !strings.HasPrefix(err.Error(), "cib.xml:1: the file exceeds") || input.N < 90<<20 {
		t.Errorf("got %v with %d bytes left, want an early refusal", err, input.N)
	}
}

// FuzzTranslate requires a valid configuration, which Translate checks itself, or an error with the file's name.
func FuzzTranslate(f *testing.F) {
	f.Add(readFile(f, "testdata/nfs.xml"))
	f.Add(cib(wrap("group", "g", unit("a"), address("b", "192.0.2.9")), `<rsc_order id="o" first="a" then="b"/>`, ""))
	for text := range badInput() {
		f.Add(text[:min(len(text), 1000)])
	}
	control := regexp.MustCompile(`[\x00-\x09\x0b-\x1f]`)
	f.Fuzz(func(t *testing.T, text string) {
		result, err := pacemaker.Translate("cib.xml", strings.NewReader(text), pacemaker.Options{SecretsDir: "/keys"})
		if err != nil && (!strings.HasPrefix(err.Error(), "cib.xml:") || strings.Contains(err.Error(), "not a valid configuration")) {
			t.Fatal(err)
		}
		if verdict := result.Verdict(); control.MatchString(verdict) || strings.Count(verdict, "\n") != len(result.Findings)+1 {
			t.Fatalf("got %q, want one plain line for each finding", verdict)
		}
		for _, secret := range result.Secrets {
			if strings.Count(secret.Path, "/") != 2 || !strings.HasPrefix(secret.Path, "/keys/") {
				t.Fatalf("got the path %q, want one in /keys", secret.Path)
			}
		}
	})
}
