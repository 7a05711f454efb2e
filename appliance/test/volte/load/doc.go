// Package load measures what IPsec costs a real node, with many handsets in user space.
//
// Its handsets use the product's own ESP, so it proves no interoperability: its parent does.
package load
