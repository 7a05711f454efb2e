package api

import (
	"strconv"
	"strings"
)

// Config is all that an operator sets in a cluster or a ring, in the words of the commands.
// A field that is zero has its default.
//
// A configuration file has the JSON names, with hyphens. The other tags are for its reader and writer:
//
//   - config: key names the object, and id is a part of the name of a route; phone is a field that
//     users set from their phones; whole is a list whose items may have commas; - is not in the file.
//   - kept: the field stays as it is stored unless the file names it. The tag is the word that resets it.
//   - words: the values that the field may have.
type Config struct {
	Settings    []ConfigSetting    `json:"settings,omitzero" object:"setting"`
	PNs         []ConfigPN         `json:"pns,omitzero" object:"PN"`
	Trunks      []ConfigTrunk      `json:"trunks,omitzero" object:"trunk"`
	Users       []ConfigUser       `json:"users,omitzero" object:"user"`
	Groups      []ConfigGroup      `json:"groups,omitzero" object:"group"`
	Rooms       []ConfigRoom       `json:"rooms,omitzero" object:"room"`
	Attendants  []ConfigAttendant  `json:"attendants,omitzero" object:"attendant"`
	Mailboxes   []ConfigMailbox    `json:"mailboxes,omitzero" object:"mailbox"` // beside those in Users and Groups
	Voicemail   *ConfigVoicemail   `json:"voicemail,omitempty" object:"voicemail"`
	Routes      []ConfigRoute      `json:"routes,omitzero" object:"route"`
	Hours       []ConfigHours      `json:"hours,omitzero" object:"hours"`
	AgentGroups []ConfigAgentGroup `json:"agent_groups,omitzero" object:"agent group"`
	IFC         []ConfigProfile    `json:"ifc,omitzero" object:"ifc"`
}

// ConfigLine is where an object begins in its file; 0: there is no file.
type ConfigLine struct {
	Line int `json:"line,omitempty" config:"-"`
}

// Seconds is a time, which a file has as 20s.
type Seconds int

// String has the unit.
func (s Seconds) String() string { return strconv.Itoa(int(s)) + "s" }

// Switch is a service that is on or off; "": it is not named.
type Switch string

// The values of a Switch.
const (
	On  Switch = "on"
	Off Switch = "off"
)

// The words that reset a field.
const (
	ConfigNone    = "none"
	StockGreeting = "stock"
)

// Secret stands for a password, a PIN or a key. A node sends only the zero value, which says that there is one.
// To a node, the zero value says that there must be one: a stored one stays, and a missing one admits nobody.
type Secret struct {
	Value string `json:"value,omitempty"` // of a SIM: K and OPc in hex, with a space between them
	// HA1 takes the place of a user's password: MD5 and SHA-256 for the IMPI, then for its ShortName.
	HA1  []string `json:"ha1,omitempty"`
	None bool     `json:"none,omitempty"` // the stored one is removed

	// File and Env say where the command line finds it.
	File string `json:"-"`
	Env  string `json:"-"`
}

// String hides the secret.
func (Secret) String() string { return hidden }

// Given reports whether s, which may be nil, has a secret to store.
func (s *Secret) Given() bool { return s != nil && (s.Value != "" || s.HA1 != nil) }

// ConfigSetting is a Setting. It has a Value or, if that is a webhook's URL, a Secret.
type ConfigSetting struct {
	Name   string  `json:"name" config:"key"`
	Value  string  `json:"value,omitempty"`
	Secret *Secret `json:"secret,omitempty"`
	ConfigLine
}

// WebhookSetting is the one setting that is a secret.
const WebhookSetting = "alarms.webhook"

// ConfigPN is what pn set sets.
type ConfigPN struct {
	PN                string `json:"pn" config:"key"` // its address or name
	Name              string `json:"name,omitempty" kept:"none"`
	Site              string `json:"site,omitempty" kept:"none"`
	AreaCode          string `json:"area_code,omitempty" kept:"none"`
	EmergencyCallerID string `json:"emergency_caller_id,omitempty" kept:"none"`
	ConfigLine
}

// ConfigTrunk is what trunk add sets.
type ConfigTrunk struct {
	Name           string   `json:"name" config:"key"`
	Server         string   `json:"server,omitempty"`
	Proxy          string   `json:"proxy,omitempty"`
	Transport      string   `json:"transport,omitempty" words:"udp tcp tls"`
	User           string   `json:"user,omitempty"`
	AuthUser       string   `json:"auth_user,omitempty"`
	Password       *Secret  `json:"password,omitempty" kept:"none"` // an account is taken to need one, so an export has none
	Register       bool     `json:"register,omitempty"`
	Number         string   `json:"number,omitempty"`
	Expires        Seconds  `json:"expires,omitempty"`
	Probe          *Seconds `json:"probe,omitempty"`
	Source         []string `json:"source,omitempty"`
	MaxCalls       int      `json:"max_calls,omitempty"`
	Class          string   `json:"class,omitempty" words:"internal national international premium"`
	Format         string   `json:"format,omitempty" words:"e164 digits national"`
	From           string   `json:"from,omitempty" words:"user number"`
	CallerIDHeader string   `json:"caller_id_header,omitempty" words:"P-Asserted-Identity P-Preferred-Identity Remote-Party-ID"`
	CalledHeader   string   `json:"called_header,omitempty"`
	AllowRefer     bool     `json:"allow_refer,omitempty"`
	Relay          string   `json:"relay,omitempty" words:"always nat never"`
	SpreadMedia    bool     `json:"spread_media,omitempty"`
	SRTP           bool     `json:"srtp,omitempty"`
	RequireSRTP    bool     `json:"require_srtp,omitempty"`
	PN             string   `json:"pn,omitempty" kept:""`
	Share          bool     `json:"share,omitempty"`
	ShareEmergency bool     `json:"share_emergency,omitempty"`
	ClientCert     *Secret  `json:"client_cert,omitempty" kept:"none"` // in PEM, with its key unless ClientKey has that
	ClientKey      *Secret  `json:"client_key,omitempty" kept:""`
	CA             string   `json:"ca,omitempty"` // PEM
	ConfigLine
}

// ConfigUser is what user add, user services, caller set and subscriber add set.
type ConfigUser struct {
	User       string  `json:"user" config:"key"` // the IMPI, without the home domain
	Name       string  `json:"name,omitempty"`
	External   bool    `json:"external,omitempty"`         // an outside HSS has the identities and secrets
	Identities string  `json:"identities,omitempty"`       // as subscriber add takes them; the home domain may be left out
	Password   *Secret `json:"password,omitempty" kept:""` // an export has it only beside a SIM
	Realm      string  `json:"realm,omitempty" kept:""`
	Algorithm  string  `json:"algorithm,omitempty" kept:"" words:"MD5 SHA-256"`
	SIM        *Secret `json:"sim,omitempty" kept:""`
	AMF        string  `json:"amf,omitempty" kept:"8000"`
	Site       string  `json:"site,omitempty" kept:""`

	Number     []string       `json:"number,omitzero" kept:""` // all whose plain routes lead to the user
	Mailbox    *ConfigMailbox `json:"mailbox,omitempty"`
	Class      string         `json:"class,omitempty" words:"internal national international premium"`
	CallerID   string         `json:"caller_id,omitempty"`
	MaxCalls   string         `json:"max_calls,omitempty"`
	MaxMinutes string         `json:"max_minutes,omitempty"`

	EmergencyCallerID string   `json:"emergency_caller_id,omitempty" kept:"none"`
	Networks          []string `json:"networks,omitzero" kept:"[]"`

	PickupGroup        string   `json:"pickup_group,omitempty"`
	Ring               Seconds  `json:"ring,omitempty"`
	Forward            string   `json:"forward,omitempty" config:"phone" kept:"off"`
	ForwardBusy        string   `json:"forward_busy,omitempty" config:"phone" kept:"off"`
	ForwardNoAnswer    string   `json:"forward_no_answer,omitempty" config:"phone" kept:"off"`
	ForwardUnreachable string   `json:"forward_unreachable,omitempty" config:"phone" kept:"off"`
	AlsoRing           string   `json:"also_ring,omitempty" config:"phone" kept:"off"`
	DND                Switch   `json:"dnd,omitempty" config:"phone" kept:"off"`
	CallWaiting        Switch   `json:"call_waiting,omitempty" config:"phone" kept:"on"`
	Withhold           Switch   `json:"withhold,omitempty" config:"phone" kept:"off"`
	BlockAnonymous     Switch   `json:"block_anonymous,omitempty" config:"phone" kept:"off"`
	Block              []string `json:"block,omitzero" config:"phone" kept:"[]"`
	ConfigLine
}

// DefaultIdentity returns the first one of a user that is not barred, as it is written.
func (u *ConfigUser) DefaultIdentity() string {
	for identity := range strings.FieldsSeq(u.Identities) {
		if identity != "|" && identity[0] != '!' {
			return identity
		}
	}
	return u.User
}

// ConfigGroup is what group set sets.
type ConfigGroup struct {
	Number   string         `json:"number" config:"key"`
	Name     string         `json:"name,omitempty"`
	Members  []string       `json:"members,omitempty"`
	Strategy string         `json:"strategy,omitempty" words:"ring-all linear"`
	Ring     Seconds        `json:"ring,omitempty"`
	Overflow string         `json:"overflow,omitempty"`
	Mailbox  *ConfigMailbox `json:"mailbox,omitempty"`
	ConfigLine
}

// ConfigRoom is what room set sets.
type ConfigRoom struct {
	Number string  `json:"number" config:"key"`
	Name   string  `json:"name,omitempty"`
	PIN    *Secret `json:"pin,omitempty" kept:"none"`
	ConfigLine
}

// ConfigAttendant is what attendant set sets.
type ConfigAttendant struct {
	Number string `json:"number" config:"key"`
	Menu   string `json:"menu"` // YAML, which a file has in the place of this object's fields
	// Prompts has the WAV files by their names in the menu. A stored one stays where it is null or absent.
	Prompts map[string][]byte `json:"prompts,omitempty" config:"-"`
	// Ended has the targets of a stored menu that no longer exist, or have a new holder.
	Ended []string `json:"ended,omitempty" config:"-"`
	ConfigLine
}

// ConfigMailbox is what voicemail set sets.
type ConfigMailbox struct {
	User        string   `json:"user,omitempty" config:"key"` // "" within a user or a group
	PIN         *Secret  `json:"pin,omitempty" kept:"none"`
	Email       []string `json:"email,omitempty"`
	EmailOnly   bool     `json:"email_only,omitempty"`
	Members     []string `json:"members,omitempty"`
	Ring        Seconds  `json:"ring,omitempty"`
	MaxMessages int      `json:"max_messages,omitempty"`
	KeepDays    int      `json:"keep_days,omitempty"`
	Greeting    string   `json:"greeting,omitempty" config:"phone" kept:"stock"` // the name of a file, or StockGreeting
	Remove      bool     `json:"remove,omitempty" config:"-"`                    // there is to be no mailbox; a file has false
	Audio       []byte   `json:"audio,omitempty" config:"-"`                     // that file as WAV; without it the stored one stays
	ConfigLine
}

// ConfigVoicemail is what voicemail configure sets.
type ConfigVoicemail struct {
	Operator     string  `json:"operator,omitempty"`
	Language     string  `json:"language,omitempty" words:"en es fr it ru"`
	SMTPServer   string  `json:"smtp_server,omitempty"`
	SMTPTLS      string  `json:"smtp_tls,omitempty" words:"starttls implicit"`
	SMTPFrom     string  `json:"smtp_from,omitempty"`
	SMTPUser     string  `json:"smtp_user,omitempty"`
	SMTPPassword *Secret `json:"smtp_password,omitempty" kept:"none"`
	SMTPCA       string  `json:"smtp_ca,omitempty"` // PEM
	ConfigLine
}

// ConfigRoute is what route add sets.
type ConfigRoute struct {
	Match       string   `json:"match" config:"id"`
	Incoming    bool     `json:"incoming,omitempty" config:"id"`
	FromTrunk   string   `json:"from_trunk,omitempty" config:"id"`
	Trunk       string   `json:"trunk,omitempty" config:"id"`
	User        []string `json:"user,omitempty" config:"id"`
	Voicemail   string   `json:"voicemail,omitempty" config:"id"`
	Subscribers bool     `json:"subscribers,omitempty" config:"id"`
	Block       bool     `json:"block,omitempty" config:"id"`
	Priority    *int     `json:"priority,omitempty"`
	Weight      int      `json:"weight,omitempty"`
	Ring        Seconds  `json:"ring,omitempty"`
	Strip       int      `json:"strip,omitempty"`
	Prepend     string   `json:"prepend,omitempty"`
	Class       string   `json:"class,omitempty" words:"internal national international premium"`
	ConfigLine
}

// ConfigHours is what hours set and hours night set.
type ConfigHours struct {
	Number     string   `json:"number" config:"key"`
	Hours      string   `json:"hours,omitempty"`
	Timezone   string   `json:"timezone,omitempty"`
	ClosedDays string   `json:"closed_days,omitempty"`
	Closed     string   `json:"closed,omitempty"`
	NightBy    []string `json:"night_by,omitempty"`
	Night      Switch   `json:"night,omitempty" config:"phone" kept:"off"`
	ConfigLine
}

// ConfigAgentGroup is what webcall group add sets.
type ConfigAgentGroup struct {
	Name          string   `json:"name" config:"key"`
	Agent         []string `json:"agent,omitempty"` // one of the cluster's own may be written without the domain
	Strategy      string   `json:"strategy,omitempty" words:"longest-idle round-robin linear ring-all"`
	Presence      bool     `json:"presence,omitempty"`
	Direct        bool     `json:"direct,omitempty"`
	Confirm       bool     `json:"confirm,omitempty"`
	AllKeys       bool     `json:"all_keys,omitempty"`
	CallsPerAgent int      `json:"calls_per_agent,omitempty"`
	Ring          Seconds  `json:"ring,omitempty"`
	WrapUp        *Seconds `json:"wrap_up,omitempty"`
	MaxQueue      *int     `json:"max_queue,omitempty"`
	MaxWait       Seconds  `json:"max_wait,omitempty"`
	Voicemail     string   `json:"voicemail,omitempty"`
	Email         []string `json:"email,omitempty"`
	Hours         string   `json:"hours,omitempty"`
	Timezone      string   `json:"timezone,omitempty"`
	ClosedDays    string   `json:"closed_days,omitempty"`
	ConfigLine
}

// ConfigProfile is the filter criteria of one owner.
type ConfigProfile struct {
	Owner    string            `json:"owner" config:"key"` // all, user USER, set NUMBER or psi IDENTITY
	UseSet   []int             `json:"use_set,omitempty"`
	Criteria []ConfigCriterion `json:"criteria,omitempty"`
	XML      string            `json:"xml,omitempty"` // as ifc export prints it, for what the other fields cannot say
	ConfigLine
}

// ConfigCriterion is what ifc add sets.
type ConfigCriterion struct {
	Priority                *int     `json:"priority,omitempty"` // nil: 10 after the one before
	Method                  string   `json:"method,omitempty"`
	Registration            string   `json:"registration,omitempty"`
	Case                    string   `json:"case,omitempty"`
	URI                     []string `json:"uri,omitempty" config:"whole"`
	Header                  []string `json:"header,omitempty" config:"whole"`
	SDP                     []string `json:"sdp,omitempty" config:"whole"`
	While                   string   `json:"while,omitempty" words:"registered unregistered"`
	Server                  string   `json:"server,omitempty"`
	DefaultHandling         string   `json:"default_handling,omitempty" words:"continue terminate"`
	ServiceInfo             string   `json:"service_info,omitempty"`
	IncludeRegisterRequest  bool     `json:"include_register_request,omitempty"`
	IncludeRegisterResponse bool     `json:"include_register_response,omitempty"`
}
