package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"bellwether/appliance/lab/bench/web"
	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/visitor"
)

const (
	apiAddress = "127.0.0.1:8188"
	timeout    = 30 * time.Second // for the start, and for each call
)

// configure writes Janus's configuration: ICE-lite like ours, and only what a call needs.
func configure(dir string, o options, eventLoops int) error {
	installed, _ := filepath.Glob("/usr/lib/*/janus")
	if len(installed) != 1 {
		return errors.New("the plugins are not in /usr/lib/*/janus; install the package janus")
	}
	err := errors.Join(
		os.Symlink(installed[0]+"/plugins/libjanus_sip.so", dir+"/sip.so"),
		os.Mkdir(dir+"/transports", 0o700),
		os.Symlink(installed[0]+"/transports/libjanus_websockets.so", dir+"/transports/websockets.so"),
	)
	for name, text := range map[string]string{
		"janus.jcfg": fmt.Sprintf(`general: {plugins_folder = "%[1]s"; transports_folder = "%[1]s/transports"; loggers_folder = "%[1]s/none"
			debug_level = 2; session_timeout = 0; event_loops = %[2]d}
			nat: {ice_lite = true}`, dir, eventLoops),
		"janus.plugin.sip.jcfg":           fmt.Sprintf(`general: {local_ip = "%s"; rtp_port_range = "20000-29999"}`, o.address),
		"janus.transport.websockets.jcfg": `general: {ws = true; ws_ip = "127.0.0.1"; ws_port = 8188; json = "compact"}`,
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600))
	}
	return err
}

// measureJanus starts a Janus and measures it. Without event loops, which is its
// default, it has a thread for each PeerConnection.
func measureJanus(ctx context.Context, o options, eventLoops int) (cost web.Cost, err error) {
	dir, err := os.MkdirTemp("", "bellwether-janus-")
	if err != nil {
		return cost, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := configure(dir, o, eventLoops); err != nil {
		return cost, err
	}
	agent, err := echo.Listen("echo", o.address)
	if err != nil {
		return cost, err
	}
	defer func() { err = errors.Join(err, agent.Close()) }()
	log := filepath.Join(dir, "log")
	// Each call takes a dozen descriptors.
	cmd := exec.Command("sh", "-c", `ulimit -n "$(ulimit -H -n)" && exec janus -F "$0" -C "$0/janus.jcfg" >"$1" 2>&1`, dir, log)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // like a node
	if err := cmd.Start(); err != nil {
		return cost, err
	}
	defer func() {
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if text, _ := os.ReadFile(log); err != nil {
			err = fmt.Errorf("%w; the end of its log:\n%s", err, text[max(0, len(text)-1000):])
		}
	}()
	if err := awaitAPI(ctx); err != nil {
		return cost, err
	}
	return web.Gateway{Processes: []int{cmd.Process.Pid}, Bridge: cmd.Process.Pid, Dial: func(ctx context.Context, hz float64) (*visitor.Call, error) {
		return visitor.Visitor{Local: o.address, Hz: hz}.DialWith(func(offer string) (string, func(), error) {
			return call(ctx, "sip:web@"+o.address.String(), agent.URI(), offer)
		})
	}}.Measure(ctx, o.calls, o.duration)
}

func awaitAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		conn, err := net.Dial("tcp", apiAddress)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}
