// Package release tests that today's program keeps what earlier releases
// promised: it starts on their data, restores their backups, and still has
// their commands, flags, JSON fields, admin routes, configuration keys, metrics
// and exported names of controller/api. Additions pass; removals fail.
//
// Each release is a folder in testdata, named after its commit and written by
// that release's own build, and a file COMMIT.api.txt beside it. The tests run
// on every folder. They leave out what has expired, except with the tag soak, which
// shifts the program's clock. That tag also builds the previous release from the
// git history, and upgrades a cluster and a ring of it under calls.
//
// The stored nodes use 127.0.0.1 and the default ports, so the tests run one at
// a time in a network namespace of their own. That needs root or user
// namespaces; without either the package fails. It has only tests.
package release
