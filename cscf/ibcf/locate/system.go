package locate

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const naptrTimeout = 2 * time.Second // for all name servers together

// System is the machine's resolver. The zero value is ready.
type System struct{ net.Resolver }

// LookupNAPTR asks the name servers of /etc/resolv.conf, since package net has no such query.
func (*System) LookupNAPTR(ctx context.Context, name string) (records []NAPTR, err error) {
	conf, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil {
		return nil, err
	}
	query := new(dns.Msg).SetQuestion(name, dns.TypeNAPTR).SetEdns0(1232, false)
	for _, server := range conf.Servers {
		client := dns.Client{Timeout: naptrTimeout / time.Duration(len(conf.Servers))}
		var reply *dns.Msg
		if reply, _, err = client.ExchangeContext(ctx, query, net.JoinHostPort(server, conf.Port)); err != nil {
			continue
		}
		for _, rr := range reply.Answer {
			if r, ok := rr.(*dns.NAPTR); ok && strings.EqualFold(r.Flags, "s") {
				records = append(records, NAPTR{r.Order, r.Preference, r.Service, r.Replacement})
			}
		}
		break
	}
	return records, err
}
