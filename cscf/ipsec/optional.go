package ipsec

import (
	"fmt"
	"strings"
	"unicode"
)

// OptionalSetting is the cluster setting that lists the SIMs which may register without IPsec.
const OptionalSetting = "ipsec.optional_for"

// OptionalFor returns the IMSIs and private identities in a value of OptionalSetting.
func OptionalFor(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// CheckOptional refuses a value of OptionalSetting that has a number or a public identity.
func CheckOptional(value string) error {
	for _, sim := range OptionalFor(value) {
		if strings.HasPrefix(sim, "+") || strings.ContainsAny(sim, ":*") {
			return fmt.Errorf("%.60q names no SIM; write its IMSI, such as 001010000000001, or its private identity", sim)
		}
	}
	return nil
}
