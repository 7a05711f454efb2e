package workerproc

import (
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
