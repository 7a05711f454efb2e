package diameter

import "fmt"

// Vendor3GPP is the enterprise number of 3GPP.
const Vendor3GPP = 10415

// Attribute identifies an AVP: the vendor in the upper 32 bits, the code in the lower.
type Attribute uint64

const tgpp = Vendor3GPP << 32

// The attributes of the base protocol (RFC 6733 §4.5) and of digest (RFC 4740 §9.5).
const (
	UserName                    Attribute = 1
	ProxyState                  Attribute = 33
	DigestRealm                 Attribute = 104
	DigestQoP                   Attribute = 110
	DigestAlgorithm             Attribute = 111
	DigestHA1                   Attribute = 121
	HostIPAddress               Attribute = 257
	AuthApplicationID           Attribute = 258
	AcctApplicationID           Attribute = 259
	VendorSpecificApplicationID Attribute = 260
	SessionID                   Attribute = 263
	OriginHost                  Attribute = 264
	SupportedVendorID           Attribute = 265
	VendorID                    Attribute = 266
	FirmwareRevision            Attribute = 267
	ResultCode                  Attribute = 268
	ProductName                 Attribute = 269
	DisconnectCause             Attribute = 273
	AuthSessionState            Attribute = 277
	OriginStateID               Attribute = 278
	FailedAVP                   Attribute = 279
	ProxyHost                   Attribute = 280
	ErrorMessage                Attribute = 281
	RouteRecord                 Attribute = 282
	DestinationRealm            Attribute = 283
	ProxyInfo                   Attribute = 284
	DestinationHost             Attribute = 293
	ErrorReportingHost          Attribute = 294
	OriginRealm                 Attribute = 296
	ExperimentalResult          Attribute = 297
	ExperimentalResultCode      Attribute = 298
	InbandSecurityID            Attribute = 299
)

// The attributes of Cx (TS 29.229 §6.3).
const (
	VisitedNetworkIdentifier Attribute = tgpp | 600
	PublicIdentity           Attribute = tgpp | 601
	ServerName               Attribute = tgpp | 602
	ServerCapabilities       Attribute = tgpp | 603
	MandatoryCapability      Attribute = tgpp | 604
	OptionalCapability       Attribute = tgpp | 605
	UserData                 Attribute = tgpp | 606
	SIPNumberAuthItems       Attribute = tgpp | 607
	SIPAuthenticationScheme  Attribute = tgpp | 608
	SIPAuthenticate          Attribute = tgpp | 609
	SIPAuthorization         Attribute = tgpp | 610
	SIPAuthenticationContext Attribute = tgpp | 611
	SIPAuthDataItem          Attribute = tgpp | 612
	SIPItemNumber            Attribute = tgpp | 613
	ServerAssignmentType     Attribute = tgpp | 614
	DeregistrationReason     Attribute = tgpp | 615
	ReasonCode               Attribute = tgpp | 616
	ReasonInfo               Attribute = tgpp | 617
	ChargingInformation      Attribute = tgpp | 618
	UserAuthorizationType    Attribute = tgpp | 623
	UserDataAlreadyAvailable Attribute = tgpp | 624
	ConfidentialityKey       Attribute = tgpp | 625
	IntegrityKey             Attribute = tgpp | 626
	SupportedFeatures        Attribute = tgpp | 628
	AssociatedIdentities     Attribute = tgpp | 632
	OriginatingRequest       Attribute = tgpp | 633
	WildcardedPublicIdentity Attribute = tgpp | 634
	SIPDigestAuthenticate    Attribute = tgpp | 635
	UARFlags                 Attribute = tgpp | 637
)

// The attributes of Rx (TS 29.214 §5.3), with those that it takes from other applications.
const (
	FramedIPAddress                 Attribute = 8
	Class                           Attribute = 25
	SessionTimeout                  Attribute = 27
	FramedIPv6Prefix                Attribute = 97
	AuthRequestType                 Attribute = 274
	AuthGracePeriod                 Attribute = 276
	ReAuthRequestType               Attribute = 285
	AuthorizationLifetime           Attribute = 291
	TerminationCause                Attribute = 295
	SubscriptionID                  Attribute = 443
	SubscriptionIDData              Attribute = 444
	SubscriptionIDType              Attribute = 450
	AbortCause                      Attribute = tgpp | 500
	AccessNetworkChargingAddress    Attribute = tgpp | 501
	AccessNetworkChargingIdentifier Attribute = tgpp | 502
	FlowDescription                 Attribute = tgpp | 507
	FlowNumber                      Attribute = tgpp | 509
	Flows                           Attribute = tgpp | 510
	FlowStatus                      Attribute = tgpp | 511
	FlowUsage                       Attribute = tgpp | 512
	SpecificAction                  Attribute = tgpp | 513
	MaxRequestedBandwidthDL         Attribute = tgpp | 515
	MaxRequestedBandwidthUL         Attribute = tgpp | 516
	MediaComponentDescription       Attribute = tgpp | 517
	MediaComponentNumber            Attribute = tgpp | 518
	MediaSubComponent               Attribute = tgpp | 519
	MediaType                       Attribute = tgpp | 520
	RRBandwidth                     Attribute = tgpp | 521
	RSBandwidth                     Attribute = tgpp | 522
	SIPForkingIndication            Attribute = tgpp | 523
	CodecData                       Attribute = tgpp | 524
	AcceptableServiceInfo           Attribute = tgpp | 526
	IPCANType                       Attribute = tgpp | 1027
	RATType                         Attribute = tgpp | 1032
)

// format says how the data of an AVP is checked and shown.
type format uint8

const (
	octets format = iota // also a grouped AVP whose content is not used
	secret
	text
	unsigned32
	grouped
	framedAddress // RFC 7155 §4.4.10.5
)

var dictionary = map[Attribute]struct {
	name      string
	format    format
	mandatory bool // sent with the M bit
}{
	UserName:                    {"User-Name", text, true},
	ProxyState:                  {"Proxy-State", octets, true},
	DigestRealm:                 {"Digest-Realm", text, true},
	DigestQoP:                   {"Digest-QoP", text, true},
	DigestAlgorithm:             {"Digest-Algorithm", text, true},
	DigestHA1:                   {"Digest-HA1", secret, true},
	HostIPAddress:               {"Host-IP-Address", octets, true},
	AuthApplicationID:           {"Auth-Application-Id", unsigned32, true},
	AcctApplicationID:           {"Acct-Application-Id", unsigned32, true},
	VendorSpecificApplicationID: {"Vendor-Specific-Application-Id", grouped, true},
	SessionID:                   {"Session-Id", text, true},
	OriginHost:                  {"Origin-Host", text, true},
	SupportedVendorID:           {"Supported-Vendor-Id", unsigned32, true},
	VendorID:                    {"Vendor-Id", unsigned32, true},
	FirmwareRevision:            {"Firmware-Revision", unsigned32, false},
	ResultCode:                  {"Result-Code", unsigned32, true},
	ProductName:                 {"Product-Name", text, false},
	DisconnectCause:             {"Disconnect-Cause", unsigned32, true},
	AuthSessionState:            {"Auth-Session-State", unsigned32, true},
	OriginStateID:               {"Origin-State-Id", unsigned32, true},
	FailedAVP:                   {"Failed-AVP", octets, true},
	ProxyHost:                   {"Proxy-Host", text, true},
	ErrorMessage:                {"Error-Message", text, false},
	RouteRecord:                 {"Route-Record", text, true},
	DestinationRealm:            {"Destination-Realm", text, true},
	ProxyInfo:                   {"Proxy-Info", grouped, true},
	DestinationHost:             {"Destination-Host", text, true},
	ErrorReportingHost:          {"Error-Reporting-Host", text, false},
	OriginRealm:                 {"Origin-Realm", text, true},
	ExperimentalResult:          {"Experimental-Result", grouped, true},
	ExperimentalResultCode:      {"Experimental-Result-Code", unsigned32, true},
	InbandSecurityID:            {"Inband-Security-Id", unsigned32, true},
	VisitedNetworkIdentifier:    {"Visited-Network-Identifier", text, true},
	PublicIdentity:              {"Public-Identity", text, true},
	ServerName:                  {"Server-Name", text, true},
	ServerCapabilities:          {"Server-Capabilities", grouped, true},
	MandatoryCapability:         {"Mandatory-Capability", unsigned32, true},
	OptionalCapability:          {"Optional-Capability", unsigned32, true},
	UserData:                    {"User-Data", octets, true},
	SIPNumberAuthItems:          {"SIP-Number-Auth-Items", unsigned32, true},
	SIPAuthenticationScheme:     {"SIP-Authentication-Scheme", text, true},
	SIPAuthenticate:             {"SIP-Authenticate", octets, true},
	SIPAuthorization:            {"SIP-Authorization", secret, true},
	SIPAuthenticationContext:    {"SIP-Authentication-Context", octets, true},
	SIPAuthDataItem:             {"SIP-Auth-Data-Item", grouped, true},
	SIPItemNumber:               {"SIP-Item-Number", unsigned32, true},
	ServerAssignmentType:        {"Server-Assignment-Type", unsigned32, true},
	DeregistrationReason:        {"Deregistration-Reason", grouped, true},
	ReasonCode:                  {"Reason-Code", unsigned32, true},
	ReasonInfo:                  {"Reason-Info", text, true},
	ChargingInformation:         {"Charging-Information", octets, true},
	UserAuthorizationType:       {"User-Authorization-Type", unsigned32, true},
	UserDataAlreadyAvailable:    {"User-Data-Already-Available", unsigned32, true},
	ConfidentialityKey:          {"Confidentiality-Key", secret, true},
	IntegrityKey:                {"Integrity-Key", secret, true},
	SupportedFeatures:           {"Supported-Features", octets, false},
	AssociatedIdentities:        {"Associated-Identities", grouped, false},
	OriginatingRequest:          {"Originating-Request", unsigned32, true},
	WildcardedPublicIdentity:    {"Wildcarded-Public-Identity", text, false},
	SIPDigestAuthenticate:       {"SIP-Digest-Authenticate", grouped, false},
	UARFlags:                    {"UAR-Flags", unsigned32, false},

	FramedIPAddress:                 {"Framed-IP-Address", framedAddress, true},
	Class:                           {"Class", octets, true},
	SessionTimeout:                  {"Session-Timeout", unsigned32, true},
	FramedIPv6Prefix:                {"Framed-IPv6-Prefix", framedAddress, true},
	AuthRequestType:                 {"Auth-Request-Type", unsigned32, true},
	AuthGracePeriod:                 {"Auth-Grace-Period", unsigned32, true},
	ReAuthRequestType:               {"Re-Auth-Request-Type", unsigned32, true},
	AuthorizationLifetime:           {"Authorization-Lifetime", unsigned32, true},
	TerminationCause:                {"Termination-Cause", unsigned32, true},
	SubscriptionID:                  {"Subscription-Id", grouped, true},
	SubscriptionIDData:              {"Subscription-Id-Data", text, true},
	SubscriptionIDType:              {"Subscription-Id-Type", unsigned32, true},
	AbortCause:                      {"Abort-Cause", unsigned32, true},
	AccessNetworkChargingAddress:    {"Access-Network-Charging-Address", octets, true},
	AccessNetworkChargingIdentifier: {"Access-Network-Charging-Identifier", octets, true},
	FlowDescription:                 {"Flow-Description", text, true},
	FlowNumber:                      {"Flow-Number", unsigned32, true},
	Flows:                           {"Flows", octets, true},
	FlowStatus:                      {"Flow-Status", unsigned32, true},
	FlowUsage:                       {"Flow-Usage", unsigned32, true},
	SpecificAction:                  {"Specific-Action", unsigned32, true},
	MaxRequestedBandwidthDL:         {"Max-Requested-Bandwidth-DL", unsigned32, true},
	MaxRequestedBandwidthUL:         {"Max-Requested-Bandwidth-UL", unsigned32, true},
	MediaComponentDescription:       {"Media-Component-Description", grouped, true},
	MediaComponentNumber:            {"Media-Component-Number", unsigned32, true},
	MediaSubComponent:               {"Media-Sub-Component", grouped, true},
	MediaType:                       {"Media-Type", unsigned32, true},
	RRBandwidth:                     {"RR-Bandwidth", unsigned32, true},
	RSBandwidth:                     {"RS-Bandwidth", unsigned32, true},
	SIPForkingIndication:            {"SIP-Forking-Indication", unsigned32, true},
	CodecData:                       {"Codec-Data", octets, true},
	AcceptableServiceInfo:           {"Acceptable-Service-Info", octets, true},
	IPCANType:                       {"IP-CAN-Type", unsigned32, true},
	RATType:                         {"RAT-Type", unsigned32, false},
}

func (a Attribute) vendor() uint32 { return uint32(a >> 32) }

// String returns the name in the specification.
func (a Attribute) String() string {
	if d, ok := dictionary[a]; ok {
		return d.name
	}
	return fmt.Sprintf("AVP-%d-%d", a.vendor(), uint32(a))
}

// Command is a command code.
type Command uint32

// The commands of the base protocol (RFC 6733 §3.1) and of Cx (TS 29.229 §6.1).
const (
	CapabilitiesExchange    Command = 257
	DeviceWatchdog          Command = 280
	DisconnectPeer          Command = 282
	UserAuthorization       Command = 300
	ServerAssignment        Command = 301
	LocationInfo            Command = 302
	MultimediaAuth          Command = 303
	RegistrationTermination Command = 304
	PushProfile             Command = 305
)

// The commands of Rx (TS 29.214 §5.6).
const (
	ReAuth             Command = 258
	AA                 Command = 265
	AbortSession       Command = 274
	SessionTermination Command = 275
)

var commands = map[Command]struct {
	abbreviation string
	required     []Attribute // in a request, besides its session, origin and destination
}{
	CapabilitiesExchange:    {"CE", nil},
	DeviceWatchdog:          {"DW", nil},
	DisconnectPeer:          {"DP", nil},
	UserAuthorization:       {"UA", []Attribute{UserName, PublicIdentity, VisitedNetworkIdentifier}},
	ServerAssignment:        {"SA", []Attribute{ServerName, ServerAssignmentType}},
	LocationInfo:            {"LI", []Attribute{PublicIdentity}},
	MultimediaAuth:          {"MA", []Attribute{UserName, PublicIdentity, SIPAuthDataItem, ServerName}},
	RegistrationTermination: {"RT", []Attribute{UserName, DeregistrationReason}},
	PushProfile:             {"PP", []Attribute{UserName}},
	ReAuth:                  {"RA", nil},
	AA:                      {"AA", nil},
	AbortSession:            {"AS", nil},
	SessionTermination:      {"ST", []Attribute{TerminationCause}},
}
