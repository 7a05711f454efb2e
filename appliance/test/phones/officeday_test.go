//go:build interop

package phones

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

const customerNumber, receptionNumber = "+49401234567", "+493055501077"

// officeDay is a customer's calls to an office, whose desk has a mobile phone.
type officeDay struct {
	*office
	customer, mobile, desk, colleague speaker
	assistant, reception              *phone // linphonec, and a baresip with a loudspeaker
	assistantHeard, receptionHeard    func() []int16
}

const assistantHz, receptionHz = 820, 1600

// TestAsteriskOfficeDay has the cluster behind an office's NAT router, and its phones behind further ones.
func TestAsteriskOfficeDay(t *testing.T) {
	internet := netns.NewLAN(t, [3]byte{198, 51, 100})
	router := netns.NewNAT(t, internet, 1, [3]byte{10, 89, 0}, "")
	d, providerAt := officeDay{office: newOfficeOn(t, router.Private, router.NewHost)}, internet.Addr(50).String()
	provider := asterisk.Start(t, internet.NewHost(t, 50), "provider", asterisk.Config{
		Endpoints: asterisk.Account("plain", customer+"alaw") + asterisk.Account(mobileNumber, customer+"ulaw") + asterisk.Account(customerNumber, customer+"ulaw"),
		DialPlan:  fmt.Sprintf("exten=%s,1,Dial(PJSIP/${EXTEN})\nexten=_+4930X.,1,Dial(PJSIP/${EXTEN}@plain)", mobileNumber),
	})
	outside := func(host int, number string, hz float64, peer string) speaker {
		return speaker{startListener(t, internet.NewHost(t, host), account{number, e2e.Password, providerAt, "udp"}, hz), hz, peer}
	}
	d.customer, d.mobile = outside(51, customerNumber, callerHz, accountNumber), outside(52, mobileNumber, 1900, "plain")
	d.desk, d.colleague = d.newSpeaker(t, "udp", ownerHz).with(customerNumber), d.newSpeaker(t, "tcp", 1300).with(customerNumber)
	a, ns := d.subscribe(t, "udp", d.nats[0])
	d.assistant = startLinphone(t, ns, a, "", "")
	d.assistant.await(t, registered, "")
	d.assistantHeard = d.assistant.driver.(*linphoneDriver).record(t)
	reception, ns := d.subscribe(t, "udp", d.nats[1])
	d.reception, d.receptionHeard = startWithLoudspeaker(t, ns, reception, receptionHz)

	dir := t.TempDir()
	d.assistant.driver.(*linphoneDriver).Send(t, "play", writeFile(t, dir, "assistant.wav", toneFile(assistantHz, 60*g711.Rate)))
	writeFile(t, dir, "greeting.wav", toneFile(greetingHz, g711.Rate))
	menu := writeFile(t, dir, "menu.yaml", "menus:\n  main:\n    prompt: greeting.wav\n    timeout: 30s\n    keys:\n      1: transfer 60\n      2: transfer 70\n")
	operate(t, d.server(), "settings set dial.country DE", "worker add v2 --kind voicemail --yes --node n2", "worker add v3 --kind voicemail --yes --node n3",
		"trunk add acme --server "+providerAt+" --user plain --password-stdin --register --number "+accountNumber, "trunk test acme", "route add any --trunk acme",
		"group set 60 --name Sales --members "+d.desk.user+","+d.colleague.user, "group set 61 --members "+d.desk.user+","+a.user, "room set 70")
	d.awaitStandbys(t)
	operate(t, d.server(), "attendant set 100 "+menu, "route add "+accountNumber+" --user "+d.desk.user, "route add "+staticNumber+" --user 100",
		"route add "+receptionNumber+" --user "+reception.user)

	for round := range 10 {
		for _, s := range []struct {
			name string
			run  func(*testing.T)
		}{
			{"forwarded to the mobile", d.forward}, {"desk and mobile together", d.alsoRing}, {"1 for sales", d.sales}, {"transferred to the mobile", d.transfer},
			{"on hold", d.hold}, {"picked up by baresip", d.pickUp}, {"picked up by linphonec", d.pickUpByLamp}, {"2 for the room", d.confer},
		} {
			step(t, fmt.Sprint("round ", round+1, ", ", s.name), func(t *testing.T) {
				for _, p := range []*phone{d.desk.phone, d.colleague.phone, d.assistant, d.reception} {
					p.forget(customerNumber)
				}
				d.mobile.forget(d.mobile.peer)
				s.run(t)
			})
		}
	}
	step(t, "a forwarded call and a conference outlive a node", func(t *testing.T) {
		d.desk.dialsCode(t, "*72"+mobileDialled)
		d.customer.calls(t, d.mobile)
		d.desk.place(t, "70")
		d.colleague.place(t, "70")
		d.desk.talksTo(t, d.colleague)
		d.awaitStandbys(t)
		d.powerOff(t, d.trunkNode(t))
		d.customer.keepsTalkingTo(t, d.mobile)
		d.desk.keepsTalkingTo(t, d.colleague)
		d.mobile.hangsUpOn(t, d.customer)
	})
	provider.AwaitIdle(t)
}

// hearsOtherThan waits for half a second of sound without a tone.
func (s speaker) hearsOtherThan(t *testing.T, hz float64) {
	t.Helper()
	before := len(s.heard())
	eventually.NoError(t, timeout, func() error {
		pcm := s.heard()
		last := pcm[max(0, len(pcm)-g711.Rate/2):]
		if len(pcm) < before+g711.Rate || slices.Max(last[len(last)/2:]) < 300 || slices.Max(last[:len(last)/2]) < 300 || toneAt(last, hz) >= 0 {
			return fmt.Errorf("%v hears nothing new in %d samples", s.phone, len(pcm)-before)
		}
		return nil
	})
}

// dialsCode listens to the start of the confirmation.
func (s speaker) dialsCode(t *testing.T, code string) {
	t.Helper()
	s.place(t, code)
	s.hearsOtherThan(t, s.hz)
	s.hangUp(t, code)
	s.await(t, ended, code)
}

func (d officeDay) forward(t *testing.T) {
	d.desk.dialsCode(t, "*72"+mobileDialled)
	d.customer.calls(t, d.mobile)
	d.mobile.hangsUpOn(t, d.customer)
	operate(t, d.server(), "user services "+d.desk.user+" --forward off")
}

func (d officeDay) alsoRing(t *testing.T) {
	operate(t, d.server(), "user services "+d.desk.user+" --also-ring "+mobileDialled)
	d.customer.place(t, accountNumber)
	d.takesFromDesk(t, d.customer, d.mobile)
	operate(t, d.server(), "user services "+d.desk.user+" --also-ring off")
}

// takesFromDesk has a phone answer what rings the desk too.
func (d officeDay) takesFromDesk(t *testing.T, caller, other speaker) {
	d.desk.await(t, incoming, customerNumber)
	d.answersForDesk(t, caller, other)
}

func (d officeDay) answersForDesk(t *testing.T, caller, other speaker) {
	other.picksUp(t)
	d.desk.await(t, ended, customerNumber)
	caller.keepsTalkingTo(t, other)
	caller.hangsUpOn(t, other)
}

func (d officeDay) chooses(t *testing.T, key string) speaker {
	d.customer.place(t, staticNumber)
	d.customer.hears(t, greetingHz, 0)
	d.customer.press(t, staticNumber, key)
	return d.customer.with(staticNumber)
}

func (d officeDay) sales(t *testing.T) {
	caller := d.chooses(t, "1")
	caller.hearsOtherThan(t, greetingHz) // the ringing tone
	d.takesFromDesk(t, caller, d.colleague)
}

func (d officeDay) transfer(t *testing.T) {
	d.customer.calls(t, d.desk)
	d.desk.transfer(t, customerNumber, "sip:"+mobileDialled+"@"+d.desk.server)
	d.answersForDesk(t, d.customer, d.mobile)
}

func (d officeDay) hold(t *testing.T) {
	d.customer.place(t, receptionNumber)
	d.reception.await(t, incoming, customerNumber)
	d.reception.answer(t, customerNumber)
	d.customer.hears(t, receptionHz, 0)
	hearsNext(t, d.receptionHeard, callerHz, true)
	d.reception.hold(t, customerNumber)
	d.reception.await(t, holding, customerNumber)
	d.customer.hearsOtherThan(t, receptionHz)
	d.reception.resume(t, customerNumber)
	hearsNext(t, d.customer.heard, receptionHz, true)
	hearsNext(t, d.receptionHeard, callerHz, true)
	d.reception.hangUp(t, customerNumber)
	d.customer.await(t, ended, receptionNumber)
}

func (d officeDay) pickUp(t *testing.T) {
	d.customer.place(t, accountNumber)
	d.desk.await(t, incoming, customerNumber)
	d.colleague.place(t, "*8")
	d.answersForDesk(t, d.customer, d.colleague)
}

// pickUpByLamp has linphonec answer by hand: it rings for a Replaces that names its own early dialog.
func (d officeDay) pickUpByLamp(t *testing.T) {
	d.customer.place(t, accountNumber)
	d.desk.await(t, incoming, customerNumber)
	d.assistant.dial(t, "**"+d.desk.user)
	d.assistant.await(t, incoming, customerNumber)
	d.assistant.answer(t, customerNumber)
	d.assistant.await(t, established, customerNumber)
	d.desk.await(t, ended, customerNumber)
	d.customer.hears(t, assistantHz, 0)
	hearsNext(t, d.assistantHeard, callerHz, true)
	d.assistant.hangUp(t, customerNumber)
	d.customer.await(t, ended, accountNumber)
}

func (d officeDay) confer(t *testing.T) {
	d.desk.place(t, "70")
	caller := d.chooses(t, "2")
	caller.talksTo(t, d.desk)
	caller.hangUp(t, staticNumber)
	d.desk.hangUp(t, "70")
	caller.await(t, ended, staticNumber)
	d.desk.await(t, ended, "70")
}
