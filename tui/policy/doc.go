// Package policy has the screens of what operators decided for the whole cluster:
// its settings, which addresses it refuses, and the whole configuration as text.
//
// The lists are read each second while they are shown. A change is typed, then
// shown as what was and what will be, and made only after that. A setting goes
// back by itself unless it is confirmed; the cluster sees to that, also where this
// UI ends. What the node refuses is said in the dialog, and nothing is lost of what
// was typed.
package policy
