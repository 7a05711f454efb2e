// Package wire makes the system calls by which every SIP message comes and goes:
// batches of datagrams (recvmmsg, sendmmsg), and bytes of a stream.
//
// It opens no socket, and queues nothing: sockets, their deadlines and the
// waiting for them are those of package net. It is there since golang.org/x/net
// allocates twice for each datagram, and since both tell the scheduler of each call,
// which wakes its monitor thread: that costs more than the call.
//
// Invariants: no call blocks in the kernel, so the scheduler need not know of it;
// nothing is allocated for a message; each type is for one goroutine at a time.
//
// Failure modes are those of the socket: net.ErrClosed, a deadline, or the kernel's
// error.
package wire
