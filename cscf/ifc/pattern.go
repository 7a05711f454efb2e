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
	if tree.Op == syntax.OpConcat { // a search needs no .* at either end
		if isDotStar(tree.Sub[len(tree.Sub)-1]) {
			tree.Sub = tree.Sub[:len(tree.Sub)-1]
		}
		if len(tree.Sub) > 1 && isDotStar(tree.Sub[0]) {
			tree.Sub = tree.Sub[1:]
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
	re, err := regexp.Compile(tree.String())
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
	program, err := syntax.Compile(tree.Simplify())
	if err != nil || len(program.Inst) > maxInstructions {
		return nil, 0, fmt.Errorf("the regular expression %#.60q is too complex; shorten it", expr)
	}
	return tree, 1024 + 128*len(program.Inst), nil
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
