package cdr

import (
	"strings"
	"testing"
)

func TestQueryFindsARecordHoweverThePhoneWroteIt(t *testing.T) {
	long := strings.Repeat("c", MaxText)
	for _, tt := range []struct {
		name   string
		record Record
		query  Query
		want   bool
	}{
		{"an escaped user", Record{To: "sip:%62ob@ims.test"}, Query{User: "bob"}, true},
		{"a user with a password", Record{To: "sip:bob:x@ims.test"}, Query{User: "bob"}, true},
		{"a sips URI with parameters", Record{To: "sips:bob@ims.test;x=1"}, Query{User: "sip:bob@ims.test"}, true},
		{"a number with separators", Record{To: "tel:+49-30-222"}, Query{User: "tel:+4930222"}, true},
		{"an identity without its scheme", Record{Caller: "sip:bob@ims.test"}, Query{User: "bob@ims.test"}, true},
		{"another user", Record{To: "sip:%62obby@ims.test"}, Query{User: "bob"}, false},
		{"a Call-ID that was cut", Record{CallID: long}, Query{CallID: long + "@phone"}, true},
		{"another Call-ID", Record{CallID: "c"}, Query{CallID: long}, false},
	} {
		if got := tt.query.Wants(tt.record); got != tt.want {
			t.Errorf("%s: Wants = %v, want %v", tt.name, got, tt.want)
		}
	}
}
