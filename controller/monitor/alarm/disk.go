package alarm

// The codes of disks.
var (
	DiskLow = define(Definition{Code: "disk_low", About: "node", Severity: Warning,
		Means: "the file system of a node's data directory is running out of space or inodes",
		Do:    "free space on the file system of node.data_dir on node NODE"})
	DiskFull = define(Definition{Code: "disk_full", About: "node", Severity: Critical,
		Means: "the file system of a node's data directory is full: groups fail over to a standby that is better off, the others serve registered phones and emergency calls from memory",
		Do:    "free space on the file system of node.data_dir on node NODE, without a reboot; the node then recovers by itself"})
	DiskSlow = define(Definition{Code: "disk_slow", About: "node", Severity: Critical,
		Means: "a sync of a node's disk takes 0.3 s or more; from 1 s on, groups fail over to a standby that is better off, the others serve registered phones and emergency calls from memory",
		Do:    "repair the storage of node.data_dir on node NODE or take other load off it, without a reboot; the node then recovers by itself"})
)
