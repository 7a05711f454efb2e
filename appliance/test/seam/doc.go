// Package seam proves that a kind of worker is one package, one row of facts and
// one constructor line.
//
// Its test builds the program with go build -overlay, which adds the row and the
// constructor of testdata/toy and changes nothing else, and runs a cluster of that
// program. The toy kind is not part of the program that is shipped.
package seam
