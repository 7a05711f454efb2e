package transaction

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestEveryFieldOfAPendingInviteIsStored(t *testing.T) { cbortest.RoundTrip(t, (*record).encode) }

func TestAReasonThatIsNotUTF8LeavesTheRecordReadable(t *testing.T) {
	rec := record{V: recordVersion, Reason: "\xfc", Live: []keptBranch{{Reason: "\xfc"}}}
	if _, err := decodeRecord(rec.encode()); err != nil {
		t.Error(err)
	}
}
