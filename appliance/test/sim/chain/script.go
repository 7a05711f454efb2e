package chain

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Script is a site, and what happens there. Its text has a line for each part of the site, and
// one for each action:
//
//	site: ring nodes=3
//	22: tcp nat=outer mailbox
//	x1 dial 22
//	22 answer | worker killed | at s-cscf of 22 | after 3
//	operator replace 22 anna
//	22old dial 21
type Script struct {
	Site    Site
	Actions []Action
}

// Action is what a party does. One that dials, answers, picks up or resumes first holds its current call.
type Action struct {
	Party  string // "" for wait
	Verb   string
	Target string
	Value  string // of the Operator: a key of Names, or targets with commas
	Fault  *Fault
}

// Fault happens during an action.
type Fault struct {
	Name  string
	At    string // a node by its role: "p-cscf of 21", "s-cscf of 21", "pn of 21", "trunk", "media server" or "proxy of v1"
	After int    // so many SIP messages of the parties
}

// IsSetting reports whether an action changes the services of a user.
func (a Action) IsSetting() bool {
	return slices.Contains(Services, a.Verb) || slices.Contains(Switches, a.Verb)
}

func (a Action) String() string {
	text := strings.TrimSpace(a.Party + " " + a.Verb + " " + a.Target + " " + a.Value)
	if f := a.Fault; f != nil {
		text += fmt.Sprintf(" | %s | at %s | after %d", f.Name, f.At, f.After)
	}
	return text
}

func (s Script) String() string {
	var b strings.Builder
	for _, subject := range s.Site.subjects() {
		if habits := s.Site[subject]; len(habits) > 0 || subject == SecondPhone || subject == Web {
			fmt.Fprintln(&b, strings.Join(append([]string{subject + ":"}, habits...), " "))
		}
	}
	for _, a := range s.Actions {
		fmt.Fprintln(&b, a)
	}
	return b.String()
}

// Parse reads the text of a script. A line that begins with # is a comment.
func Parse(text string) (Script, error) {
	s := Script{Site: Site{}}
	for line := range strings.Lines(text) {
		var err error
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0][0] == '#':
		case strings.HasSuffix(words[0], ":"):
			subject := strings.TrimSuffix(words[0], ":")
			s.Site[subject] = words[1:]
			err = s.Site.check(subject)
		default:
			err = s.addAction(strings.Split(strings.TrimSpace(line), " | "))
		}
		if err != nil {
			return s, fmt.Errorf("read %q: %w", strings.TrimSpace(line), err)
		}
	}
	return s, nil
}

// has reports whether the site has the party of an action, and that party its verb.
func (s Site) has(a Action) bool {
	_, isTask := taskNamed(a.Verb)
	_, isVerb := verbNamed(a.Verb)
	switch _, former := FormerOf(a.Party); {
	case slices.Contains(Visitors, a.Party):
		return s[Web] != nil && slices.Contains(visitorVerbs, a.Verb)
	case a.Verb == "write":
		return s[Web] != nil && slices.Contains(s.Phones(), a.Party)
	case former:
		return a.Verb == "dial" || a.Verb == "register"
	case a.Party == Operator:
		return isTask
	}
	return isVerb && (a.Verb == "wait" || slices.Contains(s.Parties(), a.Party))
}

func (s *Script) addAction(parts []string) error {
	words := append(strings.Fields(parts[0]), "", "", "")
	if words[0] == "wait" {
		words = slices.Insert(words, 0, "")
	}
	a := Action{Party: words[0], Verb: words[1], Target: words[2], Value: words[3]}
	if !s.Site.has(a) {
		return errors.New("it is no action of a party")
	}
	if len(parts) > 1 {
		after, err := strconv.Atoi(strings.TrimPrefix(parts[len(parts)-1], "after "))
		if len(parts) != 4 || err != nil {
			return errors.New("write a fault as | NAME | at ROLE | after N")
		}
		a.Fault = &Fault{Name: parts[1], At: strings.TrimPrefix(parts[2], "at "), After: after}
	}
	s.Actions = append(s.Actions, a)
	return nil
}
