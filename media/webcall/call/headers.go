package call

import (
	"strings"

	"bellwether/media/webcall/header"
	"bellwether/media/webcall/protocol"
)

// SetHeaders fills in the operator's headers from the other parameters.
func (p *Params) SetHeaders(templates []header.Template) {
	for _, t := range templates {
		if value := t.Fill(p.placeholder); value != "" {
			p.Headers = append(p.Headers, protocol.Field{Name: t.Name, Value: value})
		}
	}
}

func (p *Params) placeholder(name string) string {
	for _, f := range p.Fields {
		if strings.EqualFold(name, header.FieldPrefix+f.Name) {
			return f.Value
		}
	}
	values := map[string]string{"name": p.name(), "subject": p.Subject, "group": p.Group, "call": p.ID, "media": "audio"}
	if webURL.MatchString(p.Page) {
		values["page"] = p.Page
	}
	if subject, signed := strings.CutPrefix(p.Visitor, "sub "); signed {
		values["visitor"] = subject
	}
	if p.TextOnly {
		values["media"] = "text"
	} else if p.Video {
		values["media"] = "video"
	}
	return values[name]
}
