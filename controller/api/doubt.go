package api

// Doubt is a service address or a trunk that its probes do not show to work.
type Doubt struct {
	Text     string `json:"text"`
	WhatToDo string `json:"what_to_do"`
	// Open says that the first probe is still under way.
	Open bool `json:"open,omitempty"`
}
