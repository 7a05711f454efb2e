package api

import "testing"

func TestAPNIsNamedInThreeWays(t *testing.T) {
	names := PNNames{"10.4.0.1:7500": "munich", "10.5.0.1:7500": "", "10.5.0.1:7501": "ship", "[2001:db8::1]:7500": "oslo"}
	for given, want := range map[string]string{
		"Munich": "10.4.0.1:7500", "10.4.0.1": "10.4.0.1:7500", "10.4.0.1:7500": "10.4.0.1:7500", "2001:db8::1": "[2001:db8::1]:7500",
		"10.5.0.1": "10.5.0.1", "": "", "paris": "paris",
	} {
		if got := names.Address(given); got != want {
			t.Errorf("%q is %q, want %q", given, got, want)
		}
	}
	const others = " 110.4.0.1:7500 10.4.0.1:75001 10.4.0.1:5060 10.5.0.1:7500"
	if got := names.In("10.4.0.1:7500/[2001:db8::1]:7500." + others); got != "munich/oslo."+others {
		t.Errorf("got %q", got)
	}
}
