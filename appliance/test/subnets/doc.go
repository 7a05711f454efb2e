// Package subnets tests a cluster whose nodes and phones are each in a subnet of their
// own, with a router between them. Real address helpers run hooks that move the routes.
//
// It needs root, and changes nothing outside its network namespaces. It does not test the
// helper's systemd unit; package installed does.
package subnets
