package diameter

import (
	"fmt"
	"strings"
)

// Result is a Result-Code, or an Experimental-Result with its vendor in the upper 32 bits.
type Result uint64

// The results of the base protocol (RFC 6733 §7.1).
const (
	Success                Result = 2001
	CommandUnsupported     Result = 3001
	UnableToDeliver        Result = 3002
	RealmNotServed         Result = 3003
	TooBusy                Result = 3004
	ApplicationUnsupported Result = 3007
	InvalidHdrBits         Result = 3008
	UnknownPeer            Result = 3010
	AVPUnsupported         Result = 5001
	UnknownSessionID       Result = 5002
	AuthorizationRejected  Result = 5003
	InvalidAVPValue        Result = 5004
	MissingAVP             Result = 5005
	AVPOccursTooManyTimes  Result = 5009
	NoCommonApplication    Result = 5010
	UnsupportedVersion     Result = 5011
	UnableToComply         Result = 5012
	InvalidAVPLength       Result = 5014
	InvalidMessageLength   Result = 5015
)

// The results of Cx (TS 29.229 §6.2).
const (
	FirstRegistration          Result = tgpp | 2001
	SubsequentRegistration     Result = tgpp | 2002
	UnregisteredService        Result = tgpp | 2003
	SuccessServerNameNotStored Result = tgpp | 2004
	UserUnknown                Result = tgpp | 5001
	IdentitiesDontMatch        Result = tgpp | 5002
	IdentityNotRegistered      Result = tgpp | 5003
	RoamingNotAllowed          Result = tgpp | 5004
	IdentityAlreadyRegistered  Result = tgpp | 5005
	AuthSchemeNotSupported     Result = tgpp | 5006
	ErrorInAssignmentType      Result = tgpp | 5007
	NotSupportedUserData       Result = tgpp | 5009
)

// The results of Rx (TS 29.214 §5.5).
const (
	InvalidServiceInformation Result = tgpp | 5061
	FilterRestrictions        Result = tgpp | 5062
	ServiceNotAuthorized      Result = tgpp | 5063
	IPCANSessionNotAvailable  Result = tgpp | 5065
)

var resultNames = map[Result]string{
	Success:                    "SUCCESS",
	CommandUnsupported:         "COMMAND_UNSUPPORTED",
	UnableToDeliver:            "UNABLE_TO_DELIVER",
	RealmNotServed:             "REALM_NOT_SERVED",
	TooBusy:                    "TOO_BUSY",
	ApplicationUnsupported:     "APPLICATION_UNSUPPORTED",
	InvalidHdrBits:             "INVALID_HDR_BITS",
	UnknownPeer:                "UNKNOWN_PEER",
	AVPUnsupported:             "AVP_UNSUPPORTED",
	AuthorizationRejected:      "AUTHORIZATION_REJECTED",
	InvalidAVPValue:            "INVALID_AVP_VALUE",
	MissingAVP:                 "MISSING_AVP",
	AVPOccursTooManyTimes:      "AVP_OCCURS_TOO_MANY_TIMES",
	NoCommonApplication:        "NO_COMMON_APPLICATION",
	UnsupportedVersion:         "UNSUPPORTED_VERSION",
	UnableToComply:             "UNABLE_TO_COMPLY",
	InvalidAVPLength:           "INVALID_AVP_LENGTH",
	InvalidMessageLength:       "INVALID_MESSAGE_LENGTH",
	FirstRegistration:          "FIRST_REGISTRATION",
	SubsequentRegistration:     "SUBSEQUENT_REGISTRATION",
	UnregisteredService:        "UNREGISTERED_SERVICE",
	SuccessServerNameNotStored: "SUCCESS_SERVER_NAME_NOT_STORED",
	UserUnknown:                "ERROR_USER_UNKNOWN",
	IdentitiesDontMatch:        "ERROR_IDENTITIES_DONT_MATCH",
	IdentityNotRegistered:      "ERROR_IDENTITY_NOT_REGISTERED",
	RoamingNotAllowed:          "ERROR_ROAMING_NOT_ALLOWED",
	IdentityAlreadyRegistered:  "ERROR_IDENTITY_ALREADY_REGISTERED",
	AuthSchemeNotSupported:     "ERROR_AUTH_SCHEME_NOT_SUPPORTED",
	ErrorInAssignmentType:      "ERROR_IN_ASSIGNMENT_TYPE",
	NotSupportedUserData:       "ERROR_NOT_SUPPORTED_USER_DATA",
	UnknownSessionID:           "UNKNOWN_SESSION_ID",
	InvalidServiceInformation:  "INVALID_SERVICE_INFORMATION",
	FilterRestrictions:         "FILTER_RESTRICTIONS",
	ServiceNotAuthorized:       "REQUESTED_SERVICE_NOT_AUTHORIZED",
	IPCANSessionNotAvailable:   "IP-CAN_SESSION_NOT_AVAILABLE",
}

// OK reports whether r is of the class Success.
func (r Result) OK() bool { return uint32(r)/1000 == 2 }

// Permanent reports whether r is a failure that a repeated request would meet again.
func (r Result) Permanent() bool {
	return uint32(r)/1000 == 5 && r != UnableToComply || r == CommandUnsupported
}

// String returns the code and its name, such as "5001 ERROR_USER_UNKNOWN".
func (r Result) String() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s", uint32(r), resultNames[r]))
}

func (r Result) avp() AVP {
	if vendor := uint32(r >> 32); vendor != 0 {
		return ExperimentalResult.Group(VendorID.Uint32(vendor), ExperimentalResultCode.Uint32(uint32(r)))
	}
	return ResultCode.Uint32(uint32(r))
}

// Result returns the result of an answer, 0 if it has none.
func (m *Message) Result() Result {
	if e := m.Group(ExperimentalResult); e != nil {
		return Result(e.Uint32(VendorID))<<32 | Result(e.Uint32(ExperimentalResultCode))
	}
	return Result(m.Uint32(ResultCode))
}

// Error is a fault in a message, with the result that answers it.
type Error struct {
	Result Result
	Failed Attribute // the offending AVP; 0: none
}

func (e *Error) Error() string {
	if e.Failed == 0 {
		return e.Result.String()
	}
	return e.Result.String() + " in " + e.Failed.String()
}

// failedAVP names the offending AVP with a payload of zeros (RFC 6733 §7.5), so
// that the answer is well-formed and small whatever the request held.
func (e *Error) failedAVP() AVPs {
	switch {
	case e.Failed == 0:
		return nil
	case dictionary[e.Failed].format == grouped:
		return AVPs{FailedAVP.Group(e.Failed.Group())}
	}
	return AVPs{FailedAVP.Group(e.Failed.Uint32(0))}
}
