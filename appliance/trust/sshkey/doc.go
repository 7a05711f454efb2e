// Package sshkey knows who may log in to a node's console by SSH, and keeps the
// key by which the node proves who it is.
//
// People are lines of a file in the format of OpenSSH's authorized_keys:
//
//	environment="ROLE=operator" ssh-ed25519 AAAA... alice
//
// The comment is the person's name, the role what the person may do; without one
// that is to look. Nothing is cached, so what is taken out of the file counts at
// once.
//
// The package opens no connection and decides nothing about a session. It fails
// closed: a file that others may write is not read, and a line with an option
// that would limit a key in a way that is not known here lets nobody in. Every
// error says what to write or run.
package sshkey
