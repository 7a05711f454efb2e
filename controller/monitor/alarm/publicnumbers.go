package alarm

import "time"

// NumberUnreachable is the code of a public number that leads nowhere. It waits, since a number is
// often moved by several commands.
var NumberUnreachable = define(Definition{Code: "number_unreachable", About: "public number", Severity: Warning, After: time.Minute,
	Means: "calls to a public number reach neither a person nor a mailbox with room, while it is open or closed; phones that are not registered count as a person",
	Do:    "give the route, group, hours, forwarding or menu that the alarm names another target; 'bellwether check' on a node lists the numbers"})
