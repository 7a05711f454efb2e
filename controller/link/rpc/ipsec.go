package rpc

// Protect is a notification from a worker to a front, with an ipsec.Update.
const Protect = "protect"
