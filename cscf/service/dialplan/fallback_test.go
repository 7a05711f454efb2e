package dialplan

import (
	"strings"
	"testing"
)

func TestTheGeneralNumberIsOneThatFixedLinesKnow(t *testing.T) {
	for region, number := range map[string]string{"MY": "999", "BR": "190", "CO": "123", "TW": "110", "ZA": "10111", "IL": "100", "DE": "112", "GB": "112"} {
		expect(t, cluster(t, region, world), map[string]string{urn: "SOS a " + number, "112": "SOS a " + number})
	}
	expect(t, cluster(t, "BT", world), map[string]string{urn: "SOS a 113", "112": "SOS a 112"}) // the ambulance's
}

func TestARefusedCallTriesTheCountrysOtherNumbers(t *testing.T) {
	for region, want := range map[string]string{
		"MY": "999 112", "BR": "190 112 911 192 193", "DE": "112 110", "GB": "112 999", "US": "911 112", "FR": "112 17 15 18", "NZ": "111",
	} {
		if got := strings.Join(FallbackNumbers(cluster(t, region, world)), " "); got != want {
			t.Errorf("%s: got %q, want %q", region, got, want)
		}
	}
	if got := FallbackNumbers(apply(t, cluster(t, "GB", world), set(CorrectionsSetting, "none=999"))); len(got) != 1 {
		t.Errorf("with 999 taken off: got %q", got)
	}
}
