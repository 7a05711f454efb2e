package consensus

import "time"

// Each start of a controller is a run, with a random number. A node's run ends before its next
// one begins. So if one run answers after another has been heard, and that other one still
// listens, two machines run as that node. The later of the two is the clone, or the one at
// another address than the cluster knows. To call a run that has ended a clone harms nobody.

// twins finds the clone among the runs of one other node.
type twins struct {
	suspect   uint64    // the run that is the clone if another one answers; 0: none was heard
	began     time.Time // when that one has
	heard     time.Time // when it was first heard
	elsewhere bool      // it has another cluster address
	unchecked bool      // the node has not been asked since
	clone     uint64    // 0: none was found
}

// hear takes a message of a run that has lasted for age.
func (t *twins) hear(run uint64, age time.Duration, elsewhere bool, now time.Time) {
	began := now.Add(-age)
	later := began.After(t.began) && (!t.elsewhere || !t.unchecked)
	if run != t.suspect && run != t.clone && (elsewhere || later) {
		*t = twins{suspect: run, began: began, heard: now, elsewhere: elsewhere, unchecked: true, clone: t.clone}
	}
}

// answered takes the answer of a run to a question that was sent at asked. It follows hear.
func (t *twins) answered(run uint64, asked time.Time) {
	if asked.Before(t.heard) {
		return
	}
	t.unchecked = false
	if run != t.suspect && run != t.clone {
		t.clone = t.suspect
	}
}
