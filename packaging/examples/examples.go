// Package examples gives the demo the example of an office. The folders beside it are the
// configuration files that the Debian package installs as examples.
//
// It holds only text, which has no secret, and nothing in it can fail.
package examples

import _ "embed" // for Office

// Office is office/office.yaml.
//
//go:embed office/office.yaml
var Office string
