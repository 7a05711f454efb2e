package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

const (
	writeWebhook = "write a URL, such as https://alerts.example.org/bellwether"
	writeSyslog  = "write local, or udp://10.0.0.9:514, or tcp://10.0.0.9:514"
)

// ParseAlarmWebhook reads a value of alarms.webhook. The error does not quote it, since a URL may hold a secret.
func ParseAlarmWebhook(s string) (string, error) {
	u, err := webhook(s)
	if err != nil {
		return "", fmt.Errorf("the value %w; %s", err, writeWebhook)
	}
	return u, nil
}

// ParseAlarmSyslog reads a value of alarms.syslog.
func ParseAlarmSyslog(s string) (string, error) {
	to, err := syslogTo(s)
	if err != nil {
		return "", fmt.Errorf("%q %w; %s", clip(s), err, writeSyslog)
	}
	return to, nil
}

// webhook reads a URL for alarms.
func webhook(s string) (string, error) {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return "", errors.New("is not a URL with http or https")
	}
	return s, nil
}

// syslogTo reads where syslog messages go.
func syslogTo(s string) (string, error) {
	if strings.EqualFold(s, "local") {
		return "local", nil
	}
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "udp" && u.Scheme != "tcp" || u.Hostname() == "" || u.Port() == "" || u.Path != "" {
		return "", errors.New("is not a syslog destination")
	}
	return s, nil
}
