// Package provisioning reads what operators write of subscribers: public identities
// in their notation, passwords and the keys of a USIM, and files of many, which it
// also exports. Package sheet splits a file into cells; this one knows what its
// columns and values mean.
//
// Of a password only hashes come out. It stores nothing: whether an identity is taken,
// or a target exists, is for the node to say. Whatever is written, an error says in one
// line what is wrong and what to write, and repeats no secret; of a file it names each
// line, up to a limit.
package provisioning
