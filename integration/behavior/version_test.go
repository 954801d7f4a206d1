package behavior

import "testing"

func TestOnlyKnownReleasesAndUpgradesPlay(t *testing.T) {
	t.Parallel()
	for version, want := range map[Version]bool{
		{Current, ""}: true, {"0.7", ""}: true, {"0.7", Current}: true,
		{"0.6", ""}: false, {"", ""}: false, {Current, "0.7"}: false, {Current, Current}: false, {"0.7", "0.9"}: false,
	} {
		if err := version.Check(); (err == nil) != want {
			t.Errorf("%v: got %v, want accepted: %t", version, err, want)
		}
	}
}
