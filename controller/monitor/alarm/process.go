package alarm

// The codes of a node's processes.
var (
	FrontUnresponsive = define(Definition{Code: "front_unresponsive", About: "node", Severity: Critical,
		Means: "a node's worker process has not heard its front for 2 s, or again and again; another node takes its service addresses",
		Do:    "check the load and the log of node NODE; a front process that hangs is restarted within seconds"})
	WorkerUnresponsive = define(Definition{Code: "worker_unresponsive", About: "node", Severity: Critical,
		Means: "a node's front has not heard its worker process for 2 s, or again and again; its groups fail over",
		Do:    "check the load and the log of node NODE; a worker process that hangs is restarted within seconds"})
)
