package replica

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

// readTimeout bounds a request that reads files.
const readTimeout = 5 * time.Second

// Catalog is the files of a cluster at one moment.
type Catalog struct {
	Files    []File   // each once, at its greatest size, sorted by name
	Answered []string // nodes
	Missing  []string // nodes that did not answer, and may have records that no other has

	state   Nodes
	current bool
	call    Call
	nodes   []string
	replies map[string]Reply
}

// NewCatalog asks every node for its files. current says that st is up to date, which a node
// without a leader cannot know: then each node that does not answer is missing.
func NewCatalog(ctx context.Context, st *state.State, current bool, call Call) *Catalog {
	return NewCatalogOf(ctx, clusterNodes{st}, current, call)
}

// NewCatalogOf is NewCatalog for any nodes.
func NewCatalogOf(ctx context.Context, nodes Nodes, current bool, call Call) *Catalog {
	return newCatalog(ctx, nodes, current, call, Request{Op: opFiles})
}

func newCatalog(ctx context.Context, st Nodes, current bool, call Call, request Request) *Catalog {
	c := &Catalog{state: st, current: current, call: call, nodes: st.Names()}
	c.replies = call.each(ctx, callTimeout, c.nodes, func(string) Request { return request })
	c.merge()
	return c
}

func (c *Catalog) merge() {
	c.Files, c.Missing, c.Answered = nil, nil, slices.Sorted(maps.Keys(c.replies))
	longest := map[string]File{}
	for _, node := range c.nodes {
		reply, answered := c.replies[node]
		status, _ := c.state.CallRecordStatus(node)
		if copied := c.current && status.CopiedTo(c.Answered); !answered && !copied {
			c.Missing = append(c.Missing, node)
		}
		for name, f := range reply.Files {
			if best := longest[name]; f.Size > best.Size || f.Own && f.Size == best.Size {
				longest[name] = f
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(longest)) {
		c.Files = append(c.Files, longest[name])
	}
}

// List returns a page of the records. Each file is read by one node. If a node fails, the others
// are asked again, and the catalog is without that node from then on.
func (c *Catalog) List(ctx context.Context, q cdr.Query) (page []cdr.Record, more bool) {
	for {
		copies := map[string][]string{}
		for _, f := range c.Files {
			if !f.Own && !f.Missed() {
				node := c.holder(f)
				copies[node] = append(copies[node], f.Name)
			}
		}
		replies := c.call.each(ctx, readTimeout, c.Answered, func(node string) Request {
			return Request{Op: opList, Query: q, Copies: copies[node]}
		})
		if len(replies) == len(c.Answered) {
			for _, node := range c.Answered {
				page, more = append(page, replies[node].Records...), more || replies[node].More
			}
			page, cut := cdr.Merge(q, page)
			return page, more || cut
		}
		maps.DeleteFunc(c.replies, func(node string, _ Reply) bool { _, ok := replies[node]; return !ok })
		c.merge()
	}
}

// Open returns the f.Size bytes of one of Files. If a node fails, it continues at another.
func (c *Catalog) Open(ctx context.Context, f File) io.Reader { return c.OpenRange(ctx, f, 0, f.Size) }

// OpenRange is Open for the bytes between two offsets.
func (c *Catalog) OpenRange(ctx context.Context, f File, offset, end int64) io.Reader {
	r := &reader{ctx: ctx, call: c.call, file: f, offset: offset, end: end}
	for _, node := range c.Answered {
		if have, ok := c.replies[node].Files[f.Name]; have == f {
			r.nodes = slices.Insert(r.nodes, 0, node)
		} else if ok {
			r.nodes = append(r.nodes, node)
		}
	}
	return r
}

type reader struct {
	ctx    context.Context
	call   Call
	nodes  []string
	file   File
	offset int64 // of the end of chunk
	end    int64
	chunk  []byte
}

func (r *reader) Read(p []byte) (int, error) {
	for cause := io.ErrUnexpectedEOF; len(r.chunk) == 0; {
		if r.offset >= r.end {
			return 0, io.EOF
		}
		if len(r.nodes) == 0 {
			return 0, fmt.Errorf("read the call records %s: %w", r.file.Name, cause)
		}
		reply, err := r.call.within(r.ctx, readTimeout, r.nodes[0], Request{Op: opRead, File: r.file, Offset: r.offset, End: r.end})
		if err != nil {
			cause, r.nodes = fmt.Errorf("node %s: %w", r.nodes[0], err), r.nodes[1:]
			continue
		}
		r.chunk, r.offset = reply.Data, r.offset+int64(len(reply.Data))
	}
	n := copy(p, r.chunk)
	r.chunk = r.chunk[n:]
	return n, nil
}
