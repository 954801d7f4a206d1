package config

import "testing"

func TestSharedDigestIgnoresOnlyWhatNodesMayVary(t *testing.T) {
	t.Parallel()
	const text = "# plant\n[cluster]\nname = \"\"\"a\nb\"\"\"\n"
	for other, isSame := range map[string]bool{
		"[local]\nnode = \"n1\"\nlog_level = \"debug\"\n" + text: true,
		JoinLocal(text, "node = \"n2\"\n"):                       true,
		"\r\n# plant\r\n[cluster]\r\nname = \"\"\"a\r\nb\"\"\"":  true,
		"# plant\n[cluster]\nname = \"\"\"a\n\nb\"\"\"\n":        false,
		text + "# comment\n":                                     false,
		"":                                                       false,
	} {
		if got := SharedDigest(other) == SharedDigest(text); got != isSame {
			t.Errorf("%q has the same digest: %v, want %v", other, got, isSame)
		}
	}
}
