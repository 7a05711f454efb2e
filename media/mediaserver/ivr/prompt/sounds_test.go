package prompt_test

import (
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"bellwether/media/codec/g722"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/ivr/prompt"
)

func TestRecordingsReplaceThePromptsThatTheyHave(t *testing.T) {
	english := &fstest.MapFile{Data: wav.Encode(ivrtest.Tone(440, time.Second))}
	french := &fstest.MapFile{Data: new(g722.Encoder).Encode(nil, ivrtest.Tone(400, 4*time.Second))} // at twice the rate
	sounds := &prompt.Sounds{FS: fstest.MapFS{
		"en/vm-goodbye.wav": english, "en/digits/20.wav": english, "en/vm-INBOX.wav": english, "en/vm-message.wav": {Data: []byte("RIFF")},
		"fr_CA_f_June/vm-goodbye.g722": french, "it/vm-goodbye.gsm": french,
	}}
	for language, want := range map[string]string{"": "[440 Hz, 1.0 s]", "it": "[440 Hz, 1.0 s]", "fr": "[800 Hz, 2.0 s]"} {
		synctest.Test(t, func(t *testing.T) {
			got := ivrtest.Dial(t, func(c ivr.Call) {
				c.Voice = sounds.Voice(language)
				c.Say(prompt.Goodbye, prompt.Number(20)[0], prompt.NewMessage, prompt.Beep)
			}).Rest()
			if want += " [440 Hz, 1.0 s] new message. beep"; got != want {
				t.Errorf("%q: heard %q, want %q", language, got, want)
			}
		})
	}
	if prompt.Installed().Voice("en") != nil {
		t.Error("a test has the recordings of its machine")
	}
}
