package api

// UserDetails is what a user has beside name, identities and secrets. A part that is
// zero stays as it is stored. The User of a part is ignored.
type UserDetails struct {
	Mailbox  *MailboxChange  `json:"mailbox,omitempty"` // creates the mailbox if there is none
	Caller   *CallerChange   `json:"caller,omitempty"`
	Services *ServicesChange `json:"services,omitempty"`
	// PublicNumbers get an incoming route to the user.
	PublicNumbers []string `json:"public_numbers,omitempty"`
}
