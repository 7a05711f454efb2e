// Package services tests a real cluster with SIP servers of other makers as trusted peers:
// sipp as each kind of application server, and Kamailio's P-CSCF. It has only tests, and
// fails if those programs are missing.
package services
