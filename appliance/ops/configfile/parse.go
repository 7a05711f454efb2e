// Package configfile reads the file that has a whole configuration, with the secrets and the audio
// that it names, and writes the folder of an export.
//
// It checks the form of the file. What the values mean is for the node, which is sent no file's name.
// Every value is read as it is written. Its errors are config.Problems, which quote no secret.
package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// The limits of a file, in bytes.
const (
	MaxSize = 64 << 20
	// maxAliased bounds what the aliases of a file stand for, where each value counts for nodeSize more.
	maxAliased = 16 << 20
	nodeSize   = 64
	// maxHeld bounds the memory of what is read.
	maxHeld = 200 << 20
	// pieceSize is where a file that is too large for config.Document is cut, at its next object.
	// A parsed piece takes up to 200 times its size.
	pieceSize = 128 << 10
)

// maxProblems is how many are listed.
const maxProblems = 20

// File is a configuration as it was read.
type File struct {
	Name   string
	Config api.Config
	// Unterminated says that the last line has no end, as where a file is cut.
	Unterminated bool
	// Exported says that the file has the first and the last line of an export.
	Exported bool

	fieldLines map[fieldAt]int // of the fields that are not on the first line of their object
	problems   config.Problems
}

type fieldAt struct {
	object int // its line
	field  string
}

// Parse reads a file. name is for its errors.
func Parse(name string, data []byte) (*File, error) {
	f := &File{Name: name, fieldLines: map[fieldAt]int{}}
	if len(data) > MaxSize {
		f.problem(1, fmt.Sprintf("the file is larger than %d MB", MaxSize>>20), "apply it in parts")
		return nil, f.problems
	}
	text := config.Text(data)
	exported := strings.HasPrefix(text, configtext.FirstLine) || strings.Contains(text, "\n"+configtext.FirstLine)
	if exported && !strings.Contains(text, "\n"+configtext.LastLine) {
		f.problem(strings.Count(strings.TrimSuffix(text, "\n"), "\n")+1, "this export is truncated: it lacks the line "+strconv.Quote(configtext.LastLine),
			"export or copy it again; if you have cut it yourself, remove the line "+strconv.Quote(configtext.FirstLine))
		return nil, f.problems
	}
	f.Exported = exported
	f.Unterminated = !exported && !strings.HasSuffix(text, "\n")
	d := decoder{File: f, sections: map[string]int{}}
	for p := range pieces(text) {
		if d.piece(p); d.held > maxHeld {
			f.problem(p.skipped+1, "the file has more objects and values than a system can hold", "write at most 200,000 users or 500,000 routes, or apply it in parts")
		}
		if len(f.problems) >= maxProblems || d.held > maxHeld {
			break
		}
	}
	if len(d.sections) == 0 && len(f.problems) == 0 && !exported {
		f.problem(1, "the file is empty", "begin with the output of 'bellwether config export'; to remove all users, write users: {}")
	}
	return f, f.err()
}

func (f *File) problem(line int, what, write string) {
	if len(f.problems) < maxProblems {
		f.problems = append(f.problems, config.Problem{File: f.Name, Line: max(line, 1), What: what, Write: write})
	}
}

func (f *File) err() error {
	if len(f.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(f.problems, func(a, b config.Problem) int { return a.Line - b.Line })
	return f.problems
}

// Locate returns the problems that a node has found, by the lines of the file.
func (f *File) Locate(problems []api.ConfigProblem) error {
	for _, p := range problems {
		advice := cmp.Or(p.WhatToDo, "correct it")
		if near, ok := config.Nearest(strings.ToLower(p.Word), p.Known); ok {
			advice = "write " + near
		} else if cause, write, advised := strings.Cut(p.Message, "; "); advised && p.WhatToDo == "" {
			p.Message, advice = cause, write
		}
		f.problem(cmp.Or(f.fieldLines[fieldAt{p.Line, p.Field}], p.Line), p.Object+": "+p.Message, advice)
	}
	return f.err()
}

// piece is a part of a file that is YAML by itself.
type piece struct {
	text      string
	skipped   int  // lines before it
	continues bool // its first line is not in the file, and repeats the name of the section
}

// pieces cuts a large file between objects, so that only one piece is a tree at a time.
func pieces(text string) iter.Seq[piece] {
	return func(yield func(piece) bool) {
		var p piece
		var section, indent string // of the line, and of the section's objects
		start, end, number := 0, 0, 0
		for line := range strings.Lines(text) {
			content := strings.TrimLeft(line, " ")
			here, counts := line[:len(line)-len(content)], strings.TrimSpace(content) != "" && content[0] != '#'
			isSection := counts && here == "" && !strings.HasPrefix(content, "- ")
			if counts && len(text) > config.MaxSize && end-start > pieceSize && (isSection || here == indent) {
				if p.text += text[start:end]; !yield(p) {
					return
				}
				if p, start = (piece{skipped: number}), end; !isSection {
					p = piece{text: section, skipped: number - 1, continues: true}
				}
			}
			switch {
			case isSection:
				section, indent = line, unknownIndent
			case counts && indent == unknownIndent:
				indent = here
			}
			end, number = end+len(line), number+1
		}
		p.text += text[start:]
		yield(p)
	}
}

// unknownIndent is that of a section's objects before the first.
const unknownIndent = "?"

func (d *decoder) piece(p piece) {
	if len(p.text) > config.MaxSize {
		d.problem(p.skipped+1, "from here on, over 1 MB is one object, or is not indented as the objects before", "write each object on lines of its own")
		return
	}
	root, err := config.WholeDocument(d.Name, []byte(p.text))
	if problems, ok := errors.AsType[config.Problems](err); ok {
		d.problem(problems[0].Line+p.skipped, problems[0].What, problems[0].Write)
	}
	if root == nil {
		return
	}
	renumber(root, p.skipped)
	if within := d.expand(root, 0, false); within {
		d.top(root, p.continues)
	}
}

func renumber(n *yaml.Node, by int) {
	n.Line += by
	for _, child := range n.Content {
		renumber(child, by)
	}
}

// maxDepth is more than any object has.
const maxDepth = 16

// expand replaces aliases and merge keys by what they stand for, and reports whether that is within the limits.
func (d *decoder) expand(n *yaml.Node, depth int, aliased bool) bool {
	if aliased {
		d.aliased += nodeSize + len(n.Value)
	}
	switch {
	case d.aliased > maxAliased:
		d.problem(n.Line, fmt.Sprintf("the aliases of this value and others stand for more than %d MB", maxAliased>>20), "use fewer, and none within another")
		return false
	case depth > maxDepth:
		d.problem(n.Line, fmt.Sprintf("this is nested more than %d deep, or is an alias of itself", maxDepth), "write the value itself")
		return false
	}
	for i, child := range n.Content {
		alias := child.Kind == yaml.AliasNode
		if alias {
			n.Content[i] = new(*child.Alias)
			n.Content[i].Line = child.Line
		}
		if within := d.expand(n.Content[i], depth+1, aliased || alias); !within {
			return false
		}
	}
	if n.Kind == yaml.MappingNode {
		n.Content = merged(n.Content)
	}
	return true
}

// merged returns the keys and values of a mapping with those of its key <<, which it lacks itself.
func merged(content []*yaml.Node) []*yaml.Node {
	at := slices.IndexFunc(content, func(n *yaml.Node) bool { return n.Tag == "!!merge" })
	if at < 0 || at%2 != 0 {
		return content
	}
	sources := []*yaml.Node{content[at+1]}
	if sources[0].Kind == yaml.SequenceNode {
		sources = sources[0].Content
	}
	if slices.ContainsFunc(sources, func(n *yaml.Node) bool { return n.Kind != yaml.MappingNode }) {
		return content // << is then an unknown key
	}
	all, have := slices.Concat(content[:at], content[at+2:]), map[string]bool{}
	for pair := range slices.Chunk(all, 2) {
		have[pair[0].Value] = true
	}
	for _, source := range sources {
		for pair := range slices.Chunk(source.Content, 2) {
			if !have[pair[0].Value] {
				all, have[pair[0].Value] = append(all, pair...), true
			}
		}
	}
	return all
}
