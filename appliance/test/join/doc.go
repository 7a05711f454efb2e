// Package join tests, with real nodes, how a machine joins a running cluster: tokens, the
// CA key on every voter, and the backup and recovery of a cluster that has grown.
//
// It sends no SIP, and has only tests.
package join
