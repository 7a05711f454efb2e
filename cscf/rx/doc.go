// Package rx asks a PCRF for the bearers of handsets' calls (TS 29.214, TS 29.213 §6.2). A
// [Client] is a node's connection; [Sessions] follows the offers and answers that pass a P-CSCF
// group, and keeps one Rx session for each call of each handset.
//
// It asks for no signalling bearer and no access network information, and does not speak N5.
//
// Invariants:
//   - No SIP message waits for the PCRF.
//   - The standby has a session before its AAR leaves, and until its STR is answered.
//   - A session has one request under way at a time.
//   - Sessions, their dialogs and streams, and the requests under way are bounded.
//
// Failure modes: an unanswered request is repeated, an STR for an hour. A call without a bearer
// goes on, unless [RequiredSetting] is on. A session whose end is not signalled ends when no
// S-CSCF has its call.
package rx
