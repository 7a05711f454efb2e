package main

import (
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	patternPrefix = "TESTRUN_"
	cpuPrefix     = "CPU " // of the line with a package's CPU time
)

// patternVariable names the environment variable with the go test -run of a package.
func patternVariable(dir string) string { return patternPrefix + strings.ReplaceAll(dir, "/", "_") }

// isolate prepares a new network namespace. Softphones and browsers need an interface beside
// loopback, and default routes. Whatever takes those is rejected at once.
const isolate = `PATH=$PATH:/usr/sbin
ip -batch - <<END
link set lo up
link add uplink type veth peer name unplugged
link set uplink addrgenmode none
link set unplugged addrgenmode none
link set uplink up
link set unplugged up
address add 172.31.254.2/30 dev uplink
route add default via 172.31.254.1 metric 1000
address add fd31:254::2/64 dev uplink nodad
route add ::/0 via fd31:254::1 metric 2000
END
nft 'table inet testrun { chain out { type filter hook output priority 0; oifname uplink reject; }; }'
exec "$@"`

// execTests is go test's -exec. It runs the selected tests of one package, and prints their CPU time.
func execTests(args []string) error {
	flags := flag.NewFlagSet("exec", flag.ContinueOnError)
	netns := flags.Bool("netns", false, "run in a new network namespace")
	cgroup := flags.String("cgroup", "", "run in this cgroup")
	err := flags.Parse(args)
	if err != nil {
		return err
	}
	program := flags.Arg(0)
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	dir := strings.TrimSuffix(strings.TrimPrefix(info.Path, module), ".test")
	args = slices.Insert(flags.Args(), 1, "-test.run="+os.Getenv(patternVariable(dir)))

	// go test caches a result if it finds this log of the inputs, for which it does not ask under -exec.
	inputs := filepath.Join(filepath.Dir(program), "testlog.txt")
	cacheable := !slices.Contains(args, "-test.count=1")
	if cacheable {
		args = slices.Insert(args, 1, "-test.testlogfile="+inputs)
	}
	if *netns && dir != e2e+"release" { // it fetches the modules of earlier releases, and then makes its own
		args = append([]string{"unshare", "--net", "sh", "-ec", isolate, "sh"}, args...)
	}
	if *cgroup != "" {
		args = append([]string{"sh", "-ec", `echo $$ >"$0/cgroup.procs"; exec "$@"`, *cgroup}, args...)
	}
	cmd := command(nil, args[0], args[1:]...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, patternPrefix) })
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGQUIT}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the terminal sends it to the tests too
	err = cmd.Run()
	if err != nil {
		return err
	}
	fmt.Printf("%s%.1fs\n", cpuPrefix, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	if !cacheable {
		return nil
	}
	log, err := os.OpenFile(inputs, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, "getenv", patternVariable(dir)) // the selection is an input too
	return errors.Join(err, log.Close())
}
