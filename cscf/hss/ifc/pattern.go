package ifc

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// pattern is a regular expression. Most expressions in profiles are plain words, which
// are compared without package regexp.
type pattern struct {
	literal  string
	re       *regexp.Regexp // nil: literal
	anchored bool           // may match a part of a text although it does not match the whole
	size     int            // estimated memory in bytes
}

// compileContent returns a pattern for match, which searches a text.
func compileContent(expr string) (pattern, error) {
	tree, size, err := parseExpression(expr)
	if err != nil {
		return pattern{}, err
	}
	search := expr                  // tree.String takes milliseconds for each class such as [^@]
	if tree.Op == syntax.OpConcat { // a search needs no .* at either end
		if isDotStar(tree.Sub[len(tree.Sub)-1]) {
			tree.Sub, search = tree.Sub[:len(tree.Sub)-1], strings.TrimSuffix(search, ".*")
		}
		if len(tree.Sub) > 1 && isDotStar(tree.Sub[0]) {
			tree.Sub, search = tree.Sub[1:], strings.TrimPrefix(search, ".*")
		}
		if len(tree.Sub) == 1 {
			tree = tree.Sub[0]
		}
	}
	switch {
	case tree.Op == syntax.OpEmptyMatch || isDotStar(tree):
		return pattern{}, nil
	case tree.Op == syntax.OpLiteral && tree.Flags&syntax.FoldCase == 0:
		return pattern{literal: string(tree.Rune)}, nil
	}
	re, err := regexp.Compile(search)
	if err != nil { // it began with .*?
		re, err = regexp.Compile(expr)
	}
	return pattern{re: re, anchored: strings.ContainsAny(expr, "^$"), size: size}, err
}

// compileName returns a pattern for matchName, which compares a whole name in any letter case.
func compileName(expr string) (pattern, error) {
	if regexp.QuoteMeta(expr) == expr {
		return pattern{literal: expr}, nil
	}
	_, size, err := parseExpression(expr)
	if err != nil {
		return pattern{}, err
	}
	re, err := regexp.Compile("(?i)^(?:" + expr + ")$")
	return pattern{re: re, size: size}, err
}

func parseExpression(expr string) (tree *syntax.Regexp, size int, err error) {
	tree, err = syntax.Parse(expr, syntax.Perl)
	if err != nil {
		reason, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "error parsing regexp: "), ":")
		return nil, 0, fmt.Errorf(`%#.60q is not a regular expression: %s; write \ before a literal + * ( or [`, expr, reason)
	}
	size, ok := compiledSize(tree)
	if !ok {
		return nil, 0, fmt.Errorf("the regular expression %#.60q is too complex; shorten it", expr)
	}
	return tree, size, nil
}

// compiledSize estimates the memory of an expression; false if it exceeds a limit.
func compiledSize(tree *syntax.Regexp) (size int, ok bool) {
	if expandedLength(tree) > maxInstructions {
		return 0, false
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return 0, false
	}
	size = 1024
	for _, inst := range program.Inst {
		size += 128 + 8*len(inst.Rune)
	}
	return size, len(program.Inst) <= maxInstructions && size <= maxPatternSize
}

// expandedLength counts the characters, classes and operators of an expression with its
// repetitions written out.
func expandedLength(re *syntax.Regexp) (n int) {
	for _, sub := range re.Sub {
		n += expandedLength(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpRepeat:
		return n * max(re.Min, re.Max, 1)
	case syntax.OpConcat:
		return n
	default:
		return n + 1
	}
}

func isDotStar(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar && re.Sub[0].Op == syntax.OpAnyCharNotNL
}

func (p *pattern) match(text string) bool {
	if p.re == nil {
		return strings.Contains(text, p.literal)
	}
	return p.re.MatchString(text)
}

func (p *pattern) matchName(name string) bool {
	if p.re == nil {
		return len(name) == len(p.literal) && strings.EqualFold(name, p.literal)
	}
	return p.re.MatchString(name)
}
