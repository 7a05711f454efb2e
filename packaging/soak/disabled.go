//go:build !soak

package soak

// Enabled reports whether the tests were built with the tag soak.
const Enabled = false
