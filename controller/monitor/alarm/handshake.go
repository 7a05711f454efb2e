package alarm

// HandshakeAdvice replaces the advice of NodeDown for a node that answers with a handshake that fails.
const HandshakeAdvice = "compare the clocks of the nodes, and set the wrong one; if they are right, run 'bellwether check' on each node, which names an expired certificate"
