// Package release tests that today's program keeps what the releases promised. It starts on the
// data of each, and restores its backups. It has the commands, flags, keys, settings, metrics, alarm
// codes and admin routes that the manual of the last one shows, and applies that one's files. A name
// may be gone only if the changelog has it in backticks.
//
// Each release is a folder in testdata, named after its commit and written by that release's own
// build. The tests leave out what has expired, except with the tag soak, which shifts the program's
// clock. That tag also builds the previous release from the git history, and upgrades a cluster and
// a ring of it under calls.
//
// The stored nodes use 127.0.0.1 and the default ports, so the tests run one at
// a time in a network namespace of their own. That needs root or user
// namespaces; without either the package fails. It has only tests.
package release
