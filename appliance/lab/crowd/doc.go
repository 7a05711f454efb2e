// Package crowd judges a cluster from outside, as its subscribers see it: many
// built-in phones that are registered, some in calls, some ringing, some
// sending a message every few milliseconds, while something happens to the
// cluster. Rehearse says what that cost: how long nobody was served, and which
// registrations, calls and ringing calls were lost.
//
// It knows nothing of the cluster's inside and breaks nothing itself: what
// happens is a function that the caller gives. It tries nothing again that a
// subscriber would not try again; phones repeat requests as RFC 3261 says.
//
// What counts as lost. A registration: a call to the user is not answered
// within 2 s, once the cluster serves again; a user whose phone uses TCP has a
// few seconds more, to connect again. A confirmed call: it cannot be put on
// hold, resumed and ended, from both sides. A ringing call: it does not end as
// its callee, or the caller who gave up, decided.
//
// A crowd may keep a load up meanwhile: registrations and calls at a rate. What
// of it fails is lost too: a registration, a call that was not answered
// (ringing), one that was not ended in order (confirmed).
//
// The outage is the longest time between two messages that arrived, on any of
// the lanes. A lane is a phone that sends MESSAGE to another one at a fixed
// rate, each only once.
//
// That is the outage on UDP. The users on TCP are made to reconnect, so they show only
// what the cluster has kept. AddStreams adds phones on TCP, TLS and WebSocket that are
// left to the habits of real ones. Their outage lasts until a call to them rings.
//
// Failure modes: a crowd that cannot be set up is an error, which is no
// judgement of the cluster's failover. Everything ends with Close.
package crowd
