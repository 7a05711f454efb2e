// Package cluster has the screens of the machines and their roles: the workers
// and the nodes, each as a list with a detail and as a page.
//
// They show what the status says and nothing else, and change nothing but by
// plans, whose dialog they ask for.
package cluster
