//go:build deb

package installed

import (
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"bellwether/appliance/sys/hostaddr"
	"bellwether/packaging/eventually"
)

// addressHook runs a hook in the unit's sandbox. The hook uses a Unix socket, reads a file
// of a supplementary group, and reports over TCP, as it would to a cloud's API.
func (l *life) addressHook(t *testing.T) {
	m := l.n3
	cloud, err := net.ListenTCP("tcp", &net.TCPAddr{IP: host(phonesAt).AsSlice()})
	must(t, err)
	defer func() { must(t, cloud.Close()) }()
	await := func(event string) {
		must(t, cloud.SetDeadline(time.Now().Add(time.Minute)))
		for got := []byte{}; string(got) != fmt.Sprintf("%s %s key\n", event, m.service()); {
			c, err := cloud.Accept()
			must(t, err)
			got, err = io.ReadAll(c)
			must(t, err)
			must(t, c.Close())
		}
	}
	must(t, os.WriteFile(m.path(hostaddr.DefaultHook), fmt.Appendf(nil,
		"#!/bin/bash -e\nsleep 2\nsystemd-cat echo hook\necho $1 $2 $(cat /etc/cloud-key) >/dev/tcp/%s/%d\n",
		host(phonesAt), cloud.Addr().(*net.TCPAddr).Port), 0o600))
	const dropIn = "/etc/systemd/system/bellwether-addresses.service.d"
	m.do(t, "groupadd cloud; echo key >/etc/cloud-key; chgrp cloud /etc/cloud-key; chmod 640 /etc/cloud-key; mkdir "+dropIn+
		`; printf '[Service]\nSupplementaryGroups=cloud\n' >`+dropIn+"/cloud.conf; systemctl daemon-reload; systemctl restart bellwether-addresses")
	eventually.Holds(t, time.Minute, "the wrong mode raises an alarm", func() error {
		out, _ := l.n1.try("bellwether alarm list --json")
		return has(out, "address_hook_failed:n3", "not executable")
	})
	m.do(t, "chmod 755 "+hostaddr.DefaultHook)
	await("take")
	m.do(t, "systemctl stop bellwether")
	await("drop")
	m.do(t, "rm -r "+hostaddr.DefaultHook+" "+dropIn+"; systemctl daemon-reload; systemctl start bellwether")
	well(t, l.all)
}
