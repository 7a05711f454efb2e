// Package prompt holds the spoken prompts of voicemail and attendant, in English.
//
// Each has a file of mu-law samples in the folder audio, named after its text. After a
// change of a text, "go generate" writes the files again; that needs espeak-ng.
// Sounds replaces them with the recordings that a machine has, also in other languages.
package prompt

//go:generate go run ./generate audio

import (
	"embed"
	"slices"
	"strconv"
	"strings"

	"bellwether/media/mediaserver/ivr"
)

// Prompt is the text that is spoken. It is an ivr.Clip.
type Prompt string

var all []Prompt

func define(text string) Prompt {
	all = append(all, Prompt(text))
	return Prompt(text)
}

// All returns every prompt.
func All() []Prompt { return slices.Clone(all) }

// The prompts for everybody.
var (
	Beep        = define("beep") // a tone
	Goodbye     = define("Goodbye.")
	Unavailable = define("Sorry, this service is not available. Please try again later.")
	InvalidKey  = define("Sorry, that is not a valid choice.")
)

// The prompts for a caller who leaves a message.
var (
	Busy          = define("The person you have called is on the phone.")
	NoAnswer      = define("The person you have called is not available.")
	LeaveMessage  = define("Please leave a message after the tone. Then hang up, or press the pound key.")
	ReachOperator = define("To reach an operator, press 0.")
	Full          = define("Sorry, the mailbox is full.")
	Saved         = define("Your message has been saved.")
	NotSaved      = define("Sorry, your message cannot be saved. Please try again later.")
	NoSound       = define("Nothing was recorded.")
)

// The prompts for the owner of a mailbox.
var (
	EnterMailbox   = define("Please enter your mailbox number, then press the pound key.")
	EnterPIN       = define("Please enter your pin, then press the pound key.")
	WrongPIN       = define("Login incorrect.")
	Locked         = define("This mailbox is locked. Please try again later.")
	YouHave        = define("You have")
	NoMessages     = define("You have no messages.")
	NewMessage     = define("new message.")
	NewMessages    = define("new messages.")
	OldMessage     = define("old message.")
	OldMessages    = define("old messages.")
	PressToListen  = define("To listen to your messages, press 1.")
	MainMenu       = define("For mailbox options, press 0. To exit, press the pound key.")
	Message        = define("Message")
	From           = define("from")
	MinutesAgo     = define("minutes ago.")
	HoursAgo       = define("hours ago.")
	DaysAgo        = define("days ago.")
	MessageMenu    = define("Press 5 to repeat, 6 for the next message, 4 for the previous one, 7 to delete, or star for the main menu.")
	Deleted        = define("Message deleted.")
	NoMore         = define("No more messages.")
	Unreadable     = define("Sorry, this message cannot be played now.")
	OptionsMenu    = define("Press 1 to record your greeting, 2 to use the standard greeting, 5 to change your pin, or star for the main menu.")
	RecordGreeting = define("Say your greeting after the tone, then press the pound key.")
	ReviewGreeting = define("Press 1 to accept this greeting, 2 to listen to it, or 3 to record it again.")
	NewPIN         = define("Enter a new pin of 4 to 12 digits, then press the pound key.")
	RepeatPIN      = define("Enter the new pin again.")
	Changed        = define("Your change has been saved.")
	NotChanged     = define("Nothing was changed.")
)

// The prompts of the attendant.
var (
	Welcome        = define("Thank you for calling.")
	Closed         = define("We are closed at the moment.")
	DialExtension  = define("If you know the extension, please dial it now.")
	ForExtension   = define("For extension")
	ForMailbox     = define("To leave a message,")
	ForMenu        = define("For more options,")
	ForRepeat      = define("To hear this again,")
	ForHangup      = define("To end the call,")
	Press          = define("press")
	Transferring   = define("One moment, please.")
	TransferFailed = define("Sorry, your call could not be connected.")
	NoMailbox      = define("Sorry, there is no such mailbox.")
)

// The prompts that confirm a feature code.
var (
	ForwardingOn    = define("Call forwarding is on.")
	ForwardingOff   = define("Call forwarding is off.")
	DoNotDisturbOn  = define("Do not disturb is on.")
	DoNotDisturbOff = define("Do not disturb is off.")
	Activated       = define("Activated.")
	Deactivated     = define("Deactivated.")
	InvalidNumber   = define("Sorry, that is not a valid number.")
)

// AcceptWebCall asks an agent for the key.
var AcceptWebCall = define("Web call. To accept, press 1.")

// The prompts of a conference room.
var (
	ConferencePIN      = define("Please enter the conference pin, then press the pound key.")
	ConferenceWrongPIN = define("That pin is not valid for this conference.")
	ConferenceAlone    = define("You are the only person in this conference.")
	ConferenceFull     = define("Sorry, this conference is full.")
)

var (
	units = words("zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen " +
		"sixteen seventeen eighteen nineteen")
	tens    = words("twenty thirty forty fifty sixty seventy eighty ninety")
	symbols = words("star pound")
)

func words(text string) (prompts []Prompt) {
	for word := range strings.FieldsSeq(text) {
		prompts = append(prompts, define(word))
	}
	return prompts
}

// Number speaks a number that is not negative; from 100 on, digit by digit.
func Number(n int) []ivr.Clip {
	switch {
	case n < 20:
		return []ivr.Clip{units[n]}
	case n >= 100:
		return Digits(strconv.Itoa(n))
	case n%10 == 0:
		return []ivr.Clip{tens[n/10-2]}
	}
	return []ivr.Clip{tens[n/10-2], units[n%10]}
}

// Digits speaks the digits, * and # of a text.
func Digits(text string) (clips []ivr.Clip) {
	for _, c := range text {
		if c >= '0' && c <= '9' {
			clips = append(clips, units[c-'0'])
		} else if i := strings.IndexRune("*#", c); i >= 0 {
			clips = append(clips, symbols[i])
		}
	}
	return clips
}

// File returns the name of the prompt's file.
func (p Prompt) File() string {
	words := strings.FieldsFunc(strings.ToLower(string(p)), func(r rune) bool { return strings.ContainsRune(" ,.", r) })
	return strings.Join(words[:min(len(words), 8)], "-") + ".ul"
}

//go:embed audio
var files embed.FS

// Audio implements ivr.Clip.
func (p Prompt) Audio() []byte {
	audio, _ := files.ReadFile("audio/" + p.File()) // a test reads every file
	return audio
}
