// Package volte tests real nodes with handsets whose IPsec is that of a Linux kernel in qemu.
//
// It needs root, and changes nothing outside its network namespaces. The nodes run as root there,
// so it does not test the privileged helper. No media flows.
package volte
