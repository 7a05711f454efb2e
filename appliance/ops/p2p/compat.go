package p2p

import "bellwether/controller/api"

type refusal struct {
	code api.Code
	text string
}

func (r refusal) Error() string { return r.text }

func lacksRoute(error) bool { return false }
