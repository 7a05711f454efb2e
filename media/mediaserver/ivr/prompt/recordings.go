package prompt

// recordings names, for each prompt, the files of asterisk-core-sounds that say the same, with
// the same keys. A prompt that is not listed has no recording.
var recordings = map[Prompt]string{
	Goodbye:     "vm-goodbye",
	Unavailable: "im-sorry please-try-call-later",
	InvalidKey:  "vm-sorry",

	Busy:          "vm-extension vm-isonphone",
	NoAnswer:      "vm-nobodyavail",
	ReachOperator: "vm-reachoper",
	LeaveMessage:  "vm-intro",
	Full:          "vm-mailboxfull",
	Saved:         "vm-msgsaved",
	NoSound:       "vm-tooshort",

	EnterMailbox:   "vm-extension vm-then-pound",
	EnterPIN:       "agent-pass",
	WrongPIN:       "vm-incorrect",
	YouHave:        "vm-youhave",
	NoMessages:     "vm-youhave vm-no vm-messages",
	NewMessage:     "vm-INBOX vm-message",
	NewMessages:    "vm-INBOX vm-messages",
	OldMessage:     "vm-Old vm-message",
	OldMessages:    "vm-Old vm-messages",
	PressToListen:  "vm-onefor vm-messages",
	MainMenu:       "vm-helpexit", // vm-opts offers folders; the help is our own prompt
	Message:        "vm-message",
	From:           "vm-from",
	MessageMenu:    "vm-prev vm-repeat vm-next vm-delete vm-starmain",
	Deleted:        "vm-deleted",
	NoMore:         "vm-nomore",
	OptionsMenu:    "vm-tempgreeting2 vm-press digits/5 vm-for vm-password vm-starmain",
	RecordGreeting: "vm-rec-temp", // the greeting that replaces those for busy and unavailable
	ReviewGreeting: "vm-review",
	NewPIN:         "vm-newpassword",
	RepeatPIN:      "vm-reenterpassword",
	Changed:        "vm-saved",
	NotChanged:     "cancelled",

	Welcome:        "hello",
	DialExtension:  "vm-enter-num-to-call",
	ForExtension:   "vm-for vm-extension",
	Press:          "vm-press",
	Transferring:   "transfer",
	TransferFailed: "vm-nobodyavail",

	ForwardingOn:    "call-forwarding activated",
	ForwardingOff:   "call-forwarding de-activated",
	DoNotDisturbOn:  "do-not-disturb activated",
	DoNotDisturbOff: "do-not-disturb de-activated",
	Activated:       "activated",
	Deactivated:     "de-activated",
	InvalidNumber:   "pbx-invalid",

	ConferencePIN:      "conf-getpin vm-then-pound",
	ConferenceWrongPIN: "conf-invalidpin",
	ConferenceAlone:    "conf-onlyperson",
	ConferenceFull:     "conf-full",
}

// exceptions are where a language has another grammar, or other files.
var exceptions = map[string]map[Prompt]string{
	"es": {
		NewMessage: "vm-message vm-INBOXs", NewMessages: "vm-messages vm-INBOX",
		OldMessage: "vm-message vm-Olds", OldMessages: "vm-messages vm-Old",
		NoMessages: "vm-youhaveno vm-messages", Welcome: "auth-thankyou",
	},
	"fr": {NoMessages: "vm-no vm-message"},
	"it": {NoMessages: "vm-no vm-message", ConferencePIN: "conf-getpin", EnterMailbox: "vm-extension"}, // its vm-then-pound names the currency
	"ru": {Unavailable: "im-sorry pls-try-call-later"},
}
