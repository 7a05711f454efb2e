// Package operations tests, with real nodes, that an office keeps its data and its service
// through each maintenance task and each fault.
//
// It measures no outage, and has only tests.
package operations
