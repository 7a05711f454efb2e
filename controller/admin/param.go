package admin

import "bellwether/controller/api"

// Param is a query parameter of a Route.
type Param struct {
	Name, Description string
	Schema            map[string]any // as in OpenAPI
	Required          bool
	Example           any
}

type object = map[string]any

const shortPage = "A page may be short, or empty, and still have a next."

var (
	pageLimit    = limit(api.PageDefault, api.MaxPage)
	pageAfter    = Param{Name: "after", Description: "The value of next in the previous page.", Schema: object{"type": "string"}}
	pageBefore   = Param{Name: "before", Description: "The value of prev in the following page, or end for the last page. Excludes after.", Schema: object{"type": "string"}}
	matchParam   = optional("match", "Only entries with this text in an identity, in any case.", "alice")
	replaceParam = flagged("replace", "Replace an existing one instead of answering conflict.")
	userParam    = required("user", "A user as 1001, 1001@domain or a SIP URI.", "1001")
)

func required(name, description, example string) Param {
	return Param{name, description, object{"type": "string"}, true, example}
}

func optional(name, description, example string) Param {
	return Param{name, description, object{"type": "string"}, false, example}
}

func flagged(name, description string) Param {
	return Param{name, description, object{"type": "boolean", "default": false}, false, true}
}

func instant(name, description string) Param {
	return Param{name, description, object{"type": "string", "format": "date-time"}, false, "2026-01-01T12:00:00Z"}
}

func oneOf(name, description string, isRequired bool, values ...string) Param {
	return Param{name, description, object{"type": "string", "enum": values}, isRequired, values[0]}
}

func limit(byDefault, most int) Param {
	return Param{"limit", "The most entries to return.", object{"type": "integer", "minimum": 1, "maximum": most, "default": byDefault}, false, 10}
}

func sortBy(columns []string) Param {
	var values []string
	for _, c := range columns {
		values = append(values, c, "-"+c)
	}
	return oneOf("sort", "The column to sort by. A leading - reverses the order.", false, values...)
}
