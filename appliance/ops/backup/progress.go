package backup

import "context"

// Progress is told how many bytes of a step are done. It may be nil.
type Progress func(step string, done, total int64)

// meter counts the bytes of a step, and fails when ctx has ended.
type meter struct {
	ctx         context.Context
	tell        Progress
	step        string
	done, total int64
}

func (p Progress) begin(ctx context.Context, step string, total int64) *meter {
	return &meter{ctx: ctx, tell: p, step: step, total: total}
}

func (m *meter) add(n int) error {
	if m.done += int64(n); m.tell != nil {
		m.tell(m.step, min(m.done, m.total), m.total)
	}
	return m.ctx.Err()
}

func (m *meter) Write(p []byte) (int, error) { return len(p), m.add(len(p)) }
