package bench

import (
	"syscall"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// process is one of a node, and the CPU time that it has used so far.
type process struct {
	name string
	cpu  time.Duration
}

// usage is what all processes have used so far.
type usage struct {
	at        time.Time
	processes map[int]process // by process id
	memory    int64
	generator time.Duration // CPU of this process
}

// look sums up what the processes of all nodes have used.
func look(c *localcluster.Cluster) usage {
	u := usage{at: time.Now(), processes: map[int]process{}}
	add := func(name string, pid int) {
		cpu, errCPU := localcluster.CPU(pid)
		memory, errMemory := localcluster.Memory(pid)
		if errCPU == nil && errMemory == nil { // else it has just ended
			u.processes[pid] = process{name, cpu}
			u.memory += memory
		}
	}
	for _, n := range c.Nodes {
		add("node", n.PID()) // its supervisor
		for _, kind := range []string{"front", "worker"} {
			for _, pid := range n.Processes(kind) {
				add(kind, pid)
			}
		}
	}
	var self syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &self) // cannot fail
	u.generator = time.Duration(self.Utime.Nano() + self.Stime.Nano())
	return u
}

// since gives the CPU time used since an earlier look, by name, and how many
// processes have ended; what these used in between is not known.
func (u usage) since(before usage) (cpu map[string]time.Duration, ended int) {
	cpu = map[string]time.Duration{}
	for pid, p := range u.processes {
		cpu[p.name] += p.cpu - before.processes[pid].cpu
	}
	for pid := range before.processes {
		if _, lives := u.processes[pid]; !lives {
			ended++
		}
	}
	return cpu, ended
}
