package imported

import (
	"fmt"
	"strings"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/cscf/hss/digest"
)

// wantRefused checks a phone that has the password, but is outside its user's networks.
func (o *office) wantRefused(name, user string, p *phone.Phone) {
	o.Helper()
	if p.Register(o.Context()) == nil {
		o.Errorf("%s: the phone registers from %s", name, p.Addr())
	}
	time.Sleep(time.Second)
	shown, err := o.Admin.User(o.Context(), user)
	cause := fmt.Sprint(err)
	if shown.LastRefusal != nil {
		cause = shown.LastRefusal.Cause
	}
	if want := p.Addr().Addr().String() + ", outside the user's networks"; !strings.Contains(cause, want) {
		o.Errorf("%s: user show says %q, want %q", name, cause, want)
	}
	o.want(name+": a call from outside", o.dial(p, mobile), forbidden)
	o.want(name+": 112 from outside", o.dial(p, "112"), "112 as "+mainNumber)
}

// repeatImport imports a file again after the user and the operator have changed what it says.
func (o *office) repeatImport(colleague *phone.Phone) {
	const file = "extension,secret,class,forward,mailbox,networks\n21," + password + ",international," + mobile + ",yes,any\n"
	o.importFile(file)
	own := o.registered("21", lan)
	o.want("a call to the forwarded user", o.dial(colleague, "21"), mobile+" as "+mainNumber)
	o.dial(own, "*73")
	o.setCaller(api.CallerChange{User: "21", Class: "national", Networks: "private"})

	wider := strings.NewReplacer("networks\n", "networks,pin,email,dnd\n", "any\n", "any,481516,ann@example.org,on\n").Replace(file)
	result := o.importFile(wider)
	o.want("the second import", result.Summary(), "0 subscribers added, 0 updated, 1 unchanged")
	o.want("what it keeps", fmt.Sprint(result.Kept), "[pin of 21 email of 21 class of 21 networks of 21 forward of 21 dnd of 21]")
	o.want("a call to the user", o.dial(colleague, "21"), "200")
	o.want("a call abroad", o.dial(own, abroad), forbidden)
	o.want("messages", o.mail("21"), "not mailed")
	o.wantRefused("after the second import", "21", o.phone("21", outside))

	result = o.importFile(wider, "class", "email")
	o.want("what --overwrite keeps", fmt.Sprint(result.Kept), "[pin of 21 networks of 21 forward of 21 dnd of 21]")
	o.want("a call abroad after --overwrite", o.dial(own, abroad), abroad+" as "+mainNumber)
	o.want("messages after --overwrite", o.mail("21"), "mailed to ann@example.org")
	o.want("a call to the user after --overwrite", o.dial(colleague, "21"), "200")
}

// combineRestrictions imports rows that are tighter than the operator's settings in a part, or cannot be read.
func (o *office) combineRestrictions() {
	for i, c := range []struct{ stored, cells, want string }{
		{"private", "10.9.0.0/24 198.51.100.0/24,,", "international 2 [10.9.0.0/24]"},
		{"10.9.0.0/24 198.51.100.0/24", "private,premium,3", "international 2 [10.9.0.0/24]"},
		{"private", "198.51.100.0/24,,unlimited", "international 2 [private]"},
		{"any", ",intrenational,", "international 2 []"},
		{"any", ",,many", "international 2 []"},
	} {
		user := fmt.Sprint(520 + i)
		o.importFile("extension,secret\n" + user + "," + password + "\n")
		o.setCaller(api.CallerChange{User: user, Class: "international", MaxCalls: "2", Networks: c.stored})
		result := o.importFile("extension,networks,class,max_calls\n" + user + "," + c.cells + "\n")
		all, err := o.Admin.Callers(o.Context(), user)
		o.must(err)
		o.want(c.cells+" after "+c.stored, fmt.Sprint(all[0].Class, " ", all[0].MaxCalls, " ", all[0].Networks), c.want)
		if len(result.Kept) == 0 {
			o.Errorf("%s after %s: the result names nothing as kept", c.cells, c.stored)
		}
	}
}

// keepExceptions loosens each restriction of a file in each way, and imports the file again.
func (o *office) keepExceptions() {
	const headings = "extension,secret,class,max_calls,max_minutes,networks,emergency_caller_id,withhold\n"
	for i, exception := range []api.CallerChange{
		{Class: "international"}, {Class: "default"},
		{MaxCalls: "2"}, {MaxCalls: "unlimited"}, {MaxCalls: "default"},
		{MaxMinutes: "60"}, {MaxMinutes: "unlimited"}, {MaxMinutes: "default"},
		{Networks: "any"}, {Networks: "private,198.51.100.0/24"},
		{EmergencyCallerID: "default"},
	} {
		exception.User = fmt.Sprint(500 + i)
		file := headings + exception.User + "," + password + ",internal,1,30,private,+498912345678,on\n"
		settings := func() string {
			callers, err := o.Admin.Callers(o.Context(), exception.User)
			o.must(err)
			return fmt.Sprint(callers)
		}
		o.importFile(file)
		o.setCaller(exception)
		_, err := o.Admin.SetUserServices(o.Context(), api.ServicesChange{User: exception.User, Withhold: new(false)})
		o.must(err)
		want := settings()
		result := o.importFile(file)
		o.want(fmt.Sprintf("the exception %+v", exception), settings(), want)
		if len(result.Kept) != 2 || len(result.Warnings) > 0 {
			o.Errorf("the exception %+v: the import keeps %v, and warns %v", exception, result.Kept, result.Warnings)
		}
	}
}

// refuseLists types two users where one is expected.
func (o *office) refuseLists() {
	for _, text := range []string{"20 21", "20;21", "20; 21", "20/21"} {
		if _, err := o.Admin.SetRingGroup(o.Context(), api.RingGroupChange{Number: "60", Members: []string{text}}); !strings.Contains(fmt.Sprint(err), `"20" and "21"`) {
			o.Errorf("the member %q: got %v, want both numbers", text, err)
		}
		if user, err := o.Admin.Subscriber(o.Context(), text); err == nil {
			o.Errorf("%q is taken for %s", text, user.IMPI)
		}
	}
}

// keepNewName lets the later of the operator and the file name a user.
func (o *office) keepNewName() {
	imported := func(name string, overwrite ...string) string {
		result := o.importFile("extension,secret,name\n29,"+password+","+name+"\n", overwrite...)
		user, err := o.Admin.Subscriber(o.Context(), "29@"+o.Domain)
		o.must(err)
		return fmt.Sprint(user.Name, " ", result.Kept)
	}
	rename := func(name string) {
		_, err := o.Admin.MergeUser(o.Context(), api.SubscriberUpdate{IMPI: "29@" + o.Domain, Name: name, NoName: name == "", Intent: api.SetUser}, false)
		o.must(err)
	}
	imported("Ann")
	rename("Ann Lee")
	o.want("the same file after a new name", imported("Ann"), "Ann Lee [name of 29]")
	o.want("a file with a newer name", imported("Ann Smith"), "Ann Smith []")
	rename("")
	o.want("the same file after the name's removal", imported("Ann Smith"), " [name of 29]")
	o.want("a name after --overwrite", imported("Ann", "name"), "Ann []")
}

// switchAlgorithm knows a password by the hashes of either algorithm.
func (o *office) switchAlgorithm() {
	md5, sha256 := provisioning.Algorithms{digest.MD5}, provisioning.Algorithms{digest.SHA256}
	export := func(secret, enabled string) string {
		return "extension,secret,enabled\n30," + secret + "," + enabled + "\n"
	}
	stored := func(algorithms provisioning.Algorithms, secret string) string {
		result := o.importAs(algorithms, export(secret, "yes"))
		user, err := o.Admin.Subscriber(o.Context(), "30@"+o.Domain)
		o.must(err)
		return fmt.Sprint(user.Algorithms, result.Kept)
	}
	stored(md5, "a-stolen-secret")
	stored(nil, password)
	o.importFile(export(password, "no"))
	o.want("the return with one algorithm", stored(md5, password), "[MD5] []")
	o.want("the other algorithm", stored(sha256, password), "[SHA-256] []")
	o.want("the first one again", stored(md5, password), "[MD5] []")
	o.want("a replaced password with another algorithm", stored(sha256, "a-stolen-secret"), "[MD5] [password of 30]")
}

// keepSIMAway treats the keys of a SIM as a password.
func (o *office) keepSIMAway() {
	export := func(digit, enabled string) string {
		return "extension,k,opc,enabled\n31," + strings.Repeat(digit+"c", 16) + "," + strings.Repeat("ab", 16) + "," + enabled + "\n"
	}
	o.importFile(export("1", "yes"))
	o.importFile(export("1", "no"))
	o.want("the return of a disabled SIM", o.importFile(export("1", "yes")).Summary(), "0 subscribers added, 1 updated")
	o.want("a new SIM", o.importFile(export("2", "yes")).Summary(), "0 subscribers added, 1 updated (1 SIM)")
	o.want("the replaced SIM", fmt.Sprint(o.importFile(export("1", "yes")).Kept), "[password of 31]")
	o.must(o.Admin.RemoveSubscriber(o.Context(), "31@"+o.Domain))
	o.want("the SIM of a removed user", o.importFile(export("2", "yes"), api.OverwriteAll).Summary(), "0 subscribers added, 0 updated")
	o.want("that SIM with --overwrite", o.importFile(export("2", "yes"), "password").Summary(), "1 subscriber added, 0 updated")
}

// keepBarring imports a file again after one of its identities has been barred.
func (o *office) keepBarring() {
	export := func(identities string) string {
		return "extension,secret,impus\n32," + password + "," + identities + "\n"
	}
	o.importFile(export("32 33"))
	o.importFile(export("32 !33"))
	o.want("a barred identity", fmt.Sprint(o.importFile(export("32 33")).Kept), "[impus of 32]")
	o.want("a barred identity with --overwrite", o.importFile(export("32 33"), "impus").Summary(), "0 subscribers added, 1 updated")
}

// keepNewPassword imports a file again after its password has been stolen and replaced.
func (o *office) keepNewPassword() {
	const file = "extension,secret\n25," + password + "\n"
	o.importFile(file)
	u := api.SubscriberUpdate{IMPI: "25@" + o.Domain, Realm: o.Domain, Intent: api.SetUser}
	provisioning.Algorithms{}.SetPassword(&u.NewSubscriber, provisioning.NewPassword())
	_, err := o.Admin.MergeUser(o.Context(), u, false)
	o.must(err)
	o.want("what the import keeps", fmt.Sprint(o.importFile(file).Kept), "[password of 25]")
	if o.phone("25", outside).Register(o.Context()) == nil {
		o.Error("the stolen password registers again")
	}
	o.importFile(file, "password")
	o.registered("25", lan)
}

// disableLeaver imports the nightly export while it marks a user as disabled, and afterwards.
func (o *office) disableLeaver(colleague *phone.Phone) {
	export := func(secret, enabled string) string {
		return "extension,secret,name,mailbox,email,enabled\n26," + secret + ",Ann,yes,ann@example.org," + enabled + "\n27,,Ben,,,no\n"
	}
	o.importFile(export("a-stolen-secret", "yes"))
	o.importFile(export(password, "yes"))
	own := o.registered("26", lan)
	o.importFile(export(password, "maybe"))
	file, err := provisioning.Read("export.csv", strings.NewReader(export(password, "no")), o.Domain, nil)
	o.must(err)
	plan, err := o.Admin.MergeSubscribers(o.Context(), file.Updates, true, nil)
	o.must(err)
	o.want("the dry run", fmt.Sprint(plan.Changes), "[{2 26@"+o.Domain+" false disabled}]")
	o.want("a call after a row in doubt and a dry run", o.dial(colleague, "26"), "200")

	if warnings := fmt.Sprint(o.importFile(export(password, "no")).Warnings); !strings.Contains(warnings, "26@"+o.Domain+" loses its access") {
		o.Errorf("the warnings do not name the leaver: %s", warnings)
	}
	if shown, err := o.Admin.User(o.Context(), "26"); !strings.Contains(fmt.Sprint(err), "no phone can register, since 26 is disabled") {
		o.Errorf("the leaver has the contacts %+v, %v", shown.Contacts, err)
	}
	configured, err := o.Admin.PlanConfig(o.Context(), api.ConfigRequest{})
	o.must(err)
	for _, m := range configured.Missing {
		if m.Name == "26" {
			o.Error("config apply --new-passwords would give the leaver a password")
		}
	}
	if got := o.dial(own, mobile); strings.HasPrefix(got, mobile) {
		o.Errorf("the leaver calls %s", got)
	}
	o.want("the leaver's messages", o.mail("26"), "mailed to ann@example.org")
	o.want("the next night", o.importFile(export(password, "no")).Summary(), "0 subscribers added, 0 updated, 1 unchanged")
	o.want("a file with a replaced password", fmt.Sprint(o.importFile(export("a-stolen-secret", "yes")).Kept), "[password of 26]")
	if o.phone("26", lan).Register(o.Context()) == nil {
		o.Error("the leaver registers")
	}

	o.want("the return", o.importFile(export(password, "yes")).Summary(), "0 subscribers added, 1 updated")
	o.want("a call after the return", o.dial(o.registered("26", lan), mobile), mobile+" as "+mainNumber)
}

// narrowNetworks takes the registration from one of two phones.
func (o *office) narrowNetworks(colleague *phone.Phone) {
	o.importFile("extension,secret\n22," + password + "\n")
	thief, desk := o.registered("22", outside), o.registered("22", lan, phone.Busy)
	o.want("a call that the outside phone answers", o.dial(colleague, "22"), "200")
	o.setCaller(api.CallerChange{User: "22", Networks: string(lan) + "0/24"})
	shown, err := o.Admin.User(o.Context(), "22")
	if err != nil || len(shown.Contacts) != 1 || !strings.Contains(shown.Contacts[0].URI, desk.Addr().String()) {
		o.Errorf("the contacts are %+v, %v; want only the desk's", shown.Contacts, err)
	}
	o.want("a call that only the busy desk gets", o.dial(colleague, "22"), "486")
	o.want("a call of the desk", o.dial(desk, mobile), mobile+" as "+mainNumber)
	o.want("a call of the outside phone", o.dial(thief, mobile), forbidden)
	o.wantRefused("after the narrowing", "22", thief)
	o.setCaller(api.CallerChange{User: "22", Networks: api.AnyNetwork})
	o.must(thief.Register(o.Context()))
}

// handOver moves the settings by an export, and then gives the number to another holder.
func (o *office) handOver() {
	o.importFile("extension,secret,networks,emergency_caller_id,withhold\n23," + password + ",10.0.0.0/8 2001:db8::/32,+498912345678,on\n")
	var export strings.Builder
	o.must(provisioning.Export(o.Context(), o.Admin, &export, provisioning.ExportOptions{Details: true}))
	o.must(o.Admin.RemoveSubscriber(o.Context(), "23@"+o.Domain))
	time.Sleep(5 * time.Second)
	lastNight := "extension,secret,name,class\n23," + password + ",Leaver,international\n"
	if result := o.importFile(lastNight, api.OverwriteAll); !strings.Contains(fmt.Sprint(result.Warnings), "has been removed") {
		o.Errorf("the import of a removed user warns %v", result.Warnings)
	}
	o.importFile("extension,secret,name\n23,the-next-secret,Heir\n")
	o.importFile(lastNight)
	if heir, err := o.Admin.Subscriber(o.Context(), "23@"+o.Domain); heir.Name != "Heir" || o.phone("23", lan).Register(o.Context()) == nil {
		o.Errorf("the leaver's phone registers, or the next holder is %+v, %v", heir, err)
	}
	o.importFile("extension,secret\n23,"+password+"\n", "password")
	next := o.registered("23", outside)
	o.want("112 of the next holder", o.dial(next, "112"), "112 as "+mainNumber)

	heads, rows, _ := strings.Cut(export.String(), "\n")
	_, row, _ := strings.Cut(rows, "\n23@")
	row, _, _ = strings.Cut(row, "\n")
	o.importFile(heads+"\n23@"+row+"\n", api.OverwriteAll)
	o.want("a call from outside after the export", o.dial(next, mobile), forbidden)
	desk := o.registered("23", lan)
	o.want("a call after the export", o.dial(desk, mobile), mobile+" as "+mainNumber+", withheld")
	o.want("112 after the export", o.dial(desk, "112"), "112 as +498912345678")
}
