// Package installed tries the Debian package on three machines under systemd-nspawn, from
// its installation to its purge. `make test-deb` runs it.
//
// It has no code but tests, which use only what an operator has. The machines share a
// kernel, and so a clock and a page cache: a power cut kills all processes of one, and loses
// nothing that they had written. Without root it fails.
package installed
