package alarm

// The codes of disk space.
var (
	DiskLow = define(Definition{Code: "disk_low", About: "node", Severity: Warning,
		Means: "the file system of a node's data directory is running out of space or inodes",
		Do:    "free space on the file system of node.data_dir on node NODE"})
	DiskFull = define(Definition{Code: "disk_full", About: "node", Severity: Critical,
		Means: "the file system of a node's data directory is full: groups with a standby in sync fail over, the others serve registered phones and emergency calls from memory",
		Do:    "free space on the file system of node.data_dir on node NODE, without a reboot; the node then recovers by itself"})
)
