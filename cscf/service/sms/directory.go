package sms

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
)

const (
	// numberQueue and the digits name the queue of a number without a subscriber.
	numberQueue = "tel:"
	// maxNational is the most digits of a number that is dialled without any prefix.
	maxNational = 10
)

// Directory finds senders and recipients in one cluster state.
type Directory struct {
	State  *state.State
	Domain string
	// OutsideHSS says that any number may be an absent subscriber's: Open5GS cannot tell.
	OutsideHSS bool
}

// Recipient is whom a text is for.
type Recipient struct{ Queue, URI string }

// Sender is whom a text is from.
type Sender struct {
	IMPI    string // "" for an operator
	URI     string // that a softphone shows
	Address string // that a handset shows
}

// User returns the subscriber with a canonical identity, unless that is barred.
func (d Directory) User(identity string) (Recipient, bool) {
	sub, _ := d.State.SubscriptionByIdentity(identity)
	return Recipient{sub.IMPI, identity}, slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.URI == identity && !id.Barred })
}

// Dialled returns the recipient with a number or a name, which the dial plan reads as that of a call.
func (d Directory) Dialled(dialled string) (Recipient, bool) {
	call := dialplan.Outgoing(d.State, d.Domain, "", d.sipURI(dialled), "")
	for _, identity := range append([]string{dialplan.Identity(d.State, d.Domain, dialled), call.Local}, d.spellings(dialled)...) {
		if dialplan.Exists(d.State, identity) {
			return d.User(identity)
		}
	}
	number := cmp.Or(call.Number, dialled)
	if len(dialled) > maxNational && strings.HasSuffix(number, dialled) { // an MSISDN without its +, not a local number
		number = dialled
	}
	return Recipient{numberQueue + strings.TrimPrefix(number, "+"), "tel:" + number}, d.OutsideHSS && pdu.IsNumber(number) && !call.Emergency
}

// Mobile returns the recipient of a Request-URI, if that has a SIM, or may be an MSISDN of the outside HSS.
func (d Directory) Mobile(uri string) (Recipient, bool) {
	identity, _ := home.Network{Domain: d.Domain}.Identity(d.State, uri)
	if sub, ok := d.State.SubscriberByIdentity(identity); ok && !d.State.External(sub.IMPI) {
		to, unbarred := d.User(identity)
		return to, unbarred && sub.AKA != nil
	}
	if number := dialplan.UserOf(identity); d.OutsideHSS && isMSISDN(number) {
		return d.Dialled(number)
	}
	return Recipient{}, false
}

func isMSISDN(number string) bool {
	return pdu.IsNumber(number) && home.WithoutPlus("tel:+"+strings.TrimPrefix(number, "+")) != ""
}

func (d Directory) sipURI(user string) string {
	return sipmsg.URI{Scheme: "sip", User: user, Host: d.Domain}.AOR()
}

// spellings are the identities that an HSS may have for a number.
func (d Directory) spellings(number string) []string {
	digits := strings.TrimPrefix(number, "+")
	return []string{"tel:+" + digits, "tel:" + digits, d.sipURI("+" + digits), d.sipURI(digits), "tel:" + digits + ";phone-context=" + d.Domain}
}

// Holder returns the IMPI whose phones get the messages of a queue; "" if nobody has its number now.
func (d Directory) Holder(queue string) string {
	number, ok := strings.CutPrefix(queue, numberQueue)
	if !ok {
		return queue
	}
	for _, identity := range d.spellings(number) {
		if to, ok := d.User(identity); ok {
			return to.Queue
		}
	}
	return ""
}

// Queues are those that a subscriber holds.
func (d Directory) Queues(impi string) []string {
	queues := []string{impi}
	sub, _ := d.State.Subscription(impi)
	for _, id := range sub.Identities {
		number := strings.TrimPrefix(dialplan.UserOf(id.URI), "+")
		if q := numberQueue + number; pdu.IsNumber(number) && !slices.Contains(queues, q) && d.Holder(q) == impi {
			queues = append(queues, q)
		}
	}
	return queues
}

// waiting returns a subscriber's messages, oldest first.
func (d Directory) waiting(impi string) (all []*state.SMS) {
	for _, queue := range d.Queues(impi) {
		all = slices.AppendSeq(all, d.State.QueuedSMS(queue))
	}
	slices.SortFunc(all, func(a, b *state.SMS) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Sender describes the user of a canonical identity: to a handset by an international number,
// else by an extension, else by name.
func (d Directory) Sender(identity string) Sender {
	sub, _ := d.State.SubscriptionByIdentity(identity)
	var public, extension, uri string
	for _, id := range append([]state.Identity{{URI: identity}}, sub.Identities...) {
		switch user := dialplan.UserOf(id.URI); {
		case id.Barred:
			continue
		case dialplan.IsPublic(user), id.URI == "tel:"+user && isMSISDN(user):
			public = cmp.Or(public, "+"+strings.TrimPrefix(user, "+"))
		case pdu.IsNumber(user):
			extension = cmp.Or(extension, user)
		}
		if strings.HasPrefix(id.URI, "sip:") {
			uri = cmp.Or(uri, id.URI)
		}
	}
	address := cmp.Or(public, extension, dialplan.UserOf(identity))
	return Sender{IMPI: cmp.Or(sub.IMPI, identity), URI: cmp.Or(uri, d.sipURI(address)), Address: address}
}

// Operator is a sender who is no subscriber. It is false if a handset cannot show the name or number.
func (d Directory) Operator(name string) (Sender, bool) {
	user := strings.NewReplacer("@", "%40", ":", "%3A").Replace(url.PathEscape(name))
	return Sender{URI: d.sipURI(user), Address: name}, pdu.NewAddress(name).String() == name && !strings.ContainsFunc(name, unicode.IsControl)
}
