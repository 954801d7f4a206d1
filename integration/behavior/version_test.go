package behavior

import "testing"

func TestOnlyKnownReleasesAndUpgradesPlay(t *testing.T) {
	t.Parallel()
	for version, want := range map[Version]bool{
		{Current, ""}: true, {"0.5", ""}: true, {"0.5", "0.6"}: true, {"0.6", Current}: true,
		{"0.4", ""}: false, {"", ""}: false, {"0.6", "0.5"}: false, {Current, Current}: false, {"0.5", "0.9"}: false,
	} {
		if err := version.Check(); (err == nil) != want {
			t.Errorf("%v: got %v, want accepted: %t", version, err, want)
		}
	}
}
