package workerproc

import (
	"strings"

	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/cdr"
)

// callRecords answers rpc.CDRs, which a front of 0.2.0 sends until the cluster has schema 4.
func (p *Process) callRecords(payload []byte) ([]byte, error) {
	var q cdr.Query
	if err := rpc.Decode(payload, &q); err != nil {
		return nil, err
	}
	page, more, err := cdr.List(p.cdrDir(), q)
	if err != nil {
		return nil, err
	}
	return rpc.Encode(rpc.CDRsReply{Records: page, More: more}), nil
}

// describeDisk repeats the finding about the disk in the fields that a front of 0.2.0 reads.
func describeDisk(m *rpc.LoadMsg) {
	f := m.Fitness.Worst(fitness.Disk)
	_, detail, _ := strings.Cut(strings.TrimSuffix(f.Text, ")"), "(")
	switch {
	case f.Code == "disk_full":
		m.DiskLow, m.DiskFull = detail, detail
	case f.Code == "disk_low":
		m.DiskLow = detail
	case f.Level >= fitness.Degraded:
		m.StoreError = detail
	}
}
