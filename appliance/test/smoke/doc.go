// Package smoke tests the program with real nodes on loopback: a registration, a call, a web
// call, a failover and a ring. It needs no root and no other program.
package smoke
