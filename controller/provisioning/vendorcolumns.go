package provisioning

import (
	"strings"

	"bellwether/controller/provisioning/sheet"
)

// vendorColumn says what becomes of some columns of another system's export.
type vendorColumn struct {
	names string // separated by spaces
	use   use
}

// use is a detail, a *restriction or a plainUse.
type use interface{ isUse() }

func (detail) isUse()       {}
func (*restriction) isUse() {}
func (plainUse) isUse()     {}

type plainUse int

const (
	// account columns name the user, have a secret, or say whether the account is enabled. The
	// other tables of this package read them, and a warning lists those that they pass over.
	account plainUse = iota
	// harmless columns forbid, hide and locate nothing here. They are dropped without a word.
	harmless
)

// vendorColumns has every column of the three exports. It is model-compiled from exported files of
// FreePBX 13 to 17 and 3CX 15 to 20, and from the export page of FusionPBX. Of several names for
// one detail in a file, the earliest is used. A column that is in no table is listed in a warning.
var vendorColumns = []vendorColumn{
	// FreePBX: the extensions of Bulk Handler.
	{"extension user password secret md5_cred", account},
	{"name", detailName},
	{"tech", detailTech},
	{"voicemail_enable", detailMailbox},
	{"voicemail_vmpwd", detailPIN},
	{"voicemail_email", detailEmail},
	{"voicemail_options", detailMailboxOptions},
	{"outboundcid", detailCallerID},
	{"emergency_cid", detailEmergencyCallerID},
	{"concurrency_limit", detailMaxCalls},
	{"ringtimer", detailRing},
	{"callwaiting_enable", detailCallWaiting},
	{"namedpickupgroup", detailPickupGroup},
	{"namedcallgroup", detailCallGroup},
	{"busy_dest", detailForwardBusy},
	{"noanswer_dest", detailForwardNoAnswer},
	{"chanunavail_dest", detailForwardUnreachable},
	{"findmefollow_grplist", detailFollowMe},
	{"findmefollow_enabled", detailFollowMeOn},
	{"findmefollow_pre_ring", detailFollowMePreRing},
	{"findmefollow_calendar_id", detailFollowMeCalendar},
	{"permit", detailPermit},
	{"deny", detailDeny},
	{"match", detailMatch},
	{"host", detailHost},
	{"context", &restriction{"puts users into another dial plan than from-internal", classInternal, isNot("from-internal")}},
	{"media_encryption", &restriction{"forbids calls without SRTP", noAccount, demandsSRTP}},
	{"media_encryption_optimistic", detailOptionalSRTP},
	{"encryption", &restriction{"forbids calls without SRTP", noAccount, isSet}},
	{"transport", &restriction{"forbids SIP without TLS", noAccount, demandsTLS}},
	{"cid_masquerade", &restriction{"shows colleagues another number", onlyNamed, isOtherNumber}},
	{"recording_in_external recording_out_external recording_in_internal recording_out_internal", &restriction{"records calls", onlyNamed, endsWith("force", "yes", "always")}},
	{"findmefollow_needsconf", &restriction{"has forwarded calls confirmed by a key", onlyNamed, isSet}},
	{"voicemail_pager", &restriction{"notifies a second address of messages", onlyNamed, isSet}},
	// A mailbox with a PIN always asks for it, and no key of a greeting opens it.
	{"voicemail_same_exten disable_star_voicemail", harmless},
	// No phone answers by itself, and every further phone of a user needs the password.
	{"answermode intercom max_contacts remove_existing device_state_busy_at", harmless},
	// The mailbox of the message lamp, the internal caller id, and labels.
	{"voicemail mailbox callerid force_callerid sipname id dial devicetype devicedata description account accountcode defaultuser " +
		"hint_override noanswer noanswer_cid busy_cid chanunavail_cid callgroup pickupgroup pinless", harmless},
	{"mohclass cwtone rvolume languages_language recording recording_ondemand recording_priority vmexten aggregate_mwi mwi_subscription " +
		"vmx_unavail_enabled vmx_busy_enabled vmx_temp_enabled vmx_play_instructions vmx_option_0_number vmx_option_1_number vmx_option_2_number", harmless},
	{"findmefollow_strategy findmefollow_grptime findmefollow_grppre findmefollow_annmsg_id findmefollow_postdest findmefollow_dring " +
		"findmefollow_remotealert_id findmefollow_toolate_id findmefollow_ringing findmefollow_voicemail findmefollow_calendar_match " +
		"findmefollow_changecid findmefollow_fixedcid findmefollow_rvolume", harmless},
	// Codecs, NAT and the details of SIP.
	{"allow disallow avpf force_avp bundle canreinvite direct_media dtmfmode force_rport icesupport max_audio_streams max_video_streams " +
		"maximum_expiration minimum_expiration media_address media_use_received_transport message_context nat outbound_auth outbound_proxy " +
		"port qualify qualifyfreq refer_blind_progress rewrite_contact rtcp_mux rtp_symmetric rtp_timeout rtp_timeout_hold send_connected_line " +
		"sendrpid trustrpid sessiontimers sipdriver timers timers_min_se type user_eq_phone videosupport", harmless},

	// FusionPBX: the export of Extensions.
	{"extension number_alias password enabled", account},
	{"effective_caller_id_name", detailName},
	{"directory_first_name", detailFirstName},
	{"directory_last_name", detailLastName},
	{"voicemail_enabled", detailMailbox},
	{"voicemail_password", detailPIN},
	{"voicemail_mail_to", detailEmail},
	{"outbound_caller_id_number", detailCallerID},
	{"emergency_caller_id_number", detailEmergencyCallerID},
	{"toll_allow", detailTollAllow},
	{"limit_max", detailMaxCalls},
	{"cidr", detailPermit},
	{"call_timeout", detailRing},
	{"call_group", detailPickupGroup},
	{"do_not_disturb", detailDND},
	{"forward_all_destination", detailForward},
	{"forward_all_enabled", detailForwardOn},
	{"forward_busy_destination", detailForwardBusy},
	{"forward_busy_enabled", detailForwardBusyOn},
	{"forward_no_answer_destination", detailForwardNoAnswer},
	{"forward_no_answer_enabled", detailForwardNoAnswerOn},
	{"forward_user_not_registered_destination", detailForwardUnreachable},
	{"forward_user_not_registered_enabled", detailForwardUnreachableOn},
	{"auth_acl", &restriction{"names an access list that is not in the file", noAccountWithoutNetworks, isSet}},
	{"extension_type", &restriction{"forbids registering", noAccount, endsWith("virtual")}},
	{"user_context", &restriction{"puts users into another dial plan than the domain's", classInternal, isNoDomain}},
	{"nibble_account", &restriction{"limits calls by a prepaid account", classInternal, isSet}},
	{"max_registrations", &restriction{"limits the phones of a user", onlyNamed, isSet}},
	{"effective_caller_id_number", &restriction{"shows colleagues another number", onlyNamed, isOtherNumber}},
	{"call_screen_enabled", &restriction{"asks callers for their name", onlyNamed, isSet}},
	{"user_record", &restriction{"records calls", onlyNamed, isSet}},
	{"follow_me_enabled", &restriction{"switches on a Follow Me list that is not in the file", onlyNamed, isSet}},
	// There is no directory that lists users to callers or phones.
	{"directory_visible directory_exten_visible", harmless},
	{"extension_uuid domain_uuid follow_me_uuid forward_caller_id_uuid unique_id outbound_caller_id_name emergency_caller_id_name " +
		"limit_destination missed_call_app missed_call_data hold_music mwi_account sip_force_contact sip_force_expires sip_bypass_media " +
		"force_ping dial_string dial_user dial_domain absolute_codec_string extension_language extension_dialect extension_voice", harmless},

	// 3CX: the export of Users.
	{"Number AuthID AuthPassword Disabled", account},
	{"FirstName", detailFirstName},
	{"LastName", detailLastName},
	{"EnableVoicemail VMEnable VMEnabled", detailMailbox},
	{"VMPIN", detailPIN},
	{"EmailAddress", detailEmail},
	{"VMEmailOptions", detailEmailOption},
	{"OutboundCallerID", detailCallerID},
	{"DID", detailNumber},
	{"DND", detailDND},
	{"DisableExternalCalls", detailNoOutsideCalls},
	{"AllowLanOnly", detailLANOnly},
	{"PinProtect PinProtected", &restriction{"asks for a PIN before outside calls", classInternal, isSet}},
	{"EnableSRTP SRTPMode", &restriction{"forbids calls without SRTP", noAccount, endsWith("2", "enforced")}},
	{"HideFWrules", &restriction{"hides the forwardings from the user", onlyNamed, isSet}},
	{"CallScreening", &restriction{"asks callers for their name", onlyNamed, isSet}},
	{"RecordCalls", &restriction{"records calls", onlyNamed, isSet}},
	// There is no phone book, tunnel or recording, and a mailbox with a PIN always asks for it.
	{"HideInPhonebook DontShowExtInPHBK BlockRemoteTunnel UseTunnel ForbidRecording VMNoPin PinTimeout", harmless},
	// Rights in 3CX's own programs: an imported user has none here.
	{"Role Department ManagementAccess ReporterAccess WallboardAccess HotelModuleAccess VoipAdmin SysAdmin PhoneSysAdmin TurnOffMyPhone " +
		"CanSeeRecordings CanDeleteRecordings AllowAllRecordings AllowOwnRecordings RecordExternal RecordExternalCallsOnly RecordCanSee " +
		"RecordCanDelete RecordStartStop RecordNotify DeskphoneWebPass SrvcAccessPwd MS365SignInDisabled MS365CalendarDisabled " +
		"MS365ContactsDisabled MS365TeamsDisabled GoogleSignInDisabled GoogleContactsDisabled GoogleCalendarDisabled", harmless},
	// The provisioning of phones and apps.
	{"MAC MAC_0 InterfaceIP_0 Template CustomTemplate Model PhoneModel14 PhoneTemplate14 PhoneSettings Router Language Ringtone QRingtone " +
		"BLF HotDesk SecureSIP UseCTI StartupScreen PushExtension Integration DeliverAudio SupportReinvite SupportReplaces", harmless},
	{"MobileNumber SIPID SMS QueueStatus EmailMissedCalls Transcription VMLanguage VMPlayCallerID VMPlayMsgDateTime AiAgent AiAgentSettings " +
		"ClickToCall ClickToCallAuth ClickToCallFriendlyName WMApprove WebMeetingFriendlyName WebMeetingPrivateRoom WebMeetingAcceptReject", harmless},
}

// vendorUses has the use of each of the vendorColumns, by its folded name.
var vendorUses = func() map[string]use {
	uses := map[string]use{}
	for _, c := range vendorColumns {
		for name := range strings.FieldsSeq(c.names) {
			uses[sheet.Fold(name)] = c.use
		}
	}
	return uses
}()

// vendorNames returns the columns of other systems that have a detail.
func vendorNames(d detail) (names []string) {
	for _, c := range vendorColumns {
		if c.use == use(d) {
			names = append(names, strings.Fields(c.names)...)
		}
	}
	return names
}
