package config

import (
	"net/netip"
	"strconv"

	"bellwether/media/stream"
)

// Voicemail is about the media server of a node. docs/reference/configuration.md explains the keys.
type Voicemail struct {
	Address, PublicAddress netip.Addr // zero: see Config.VoicemailAddress; Address
	RTPPorts               PortRange
	MaxCalls               int
	StorageMB              int
}

func voicemailSection() section {
	return section{
		key: "voicemail", example: "voicemail: {storage_mb: 8192}",
		setDefaults: func(c *Config) {
			c.Voicemail = Voicemail{RTPPorts: PortRange{30000, 31999}, StorageMB: 8192}
			c.Voicemail.MaxCalls = c.Voicemail.RTPPorts.callLimit(stream.ServerCallsPerCore)
		},
		fields: func(r *reader, c *Config) fields {
			v := &c.Voicemail
			upTo := func(most int64) func(string) (int, error) {
				return func(s string) (int, error) {
					n, err := number(1, most)(s)
					return int(n), err
				}
			}
			return fields{
				"address":        parsed(r, "voicemail.address", &v.Address, "write an address that is fixed to this machine, such as 10.0.0.1", serviceAddress),
				"public_address": parsed(r, "voicemail.public_address", &v.PublicAddress, "write the address that phones reach, such as 203.0.113.5", serviceAddress),
				"rtp_ports":      parsed(r, "voicemail.rtp_ports", &v.RTPPorts, "write a range such as 30000-31999", portRange),
				"max_calls":      parsed(r, "voicemail.max_calls", &v.MaxCalls, "write how many calls the node takes at a time", upTo(65536)),
				"storage_mb":     parsed(r, "voicemail.storage_mb", &v.StorageMB, "write how many megabytes of recordings are kept", upTo(262144)),
			}
		},
		values: func(c *Config) []value {
			v := c.Voicemail
			return []value{
				{key: "voicemail.address", value: written(v.Address)},
				{key: "voicemail.public_address", value: written(v.PublicAddress)},
				{key: "voicemail.rtp_ports", value: v.RTPPorts.String()},
				{key: "voicemail.max_calls", value: strconv.Itoa(v.MaxCalls)},
				{key: "voicemail.storage_mb", value: strconv.Itoa(v.StorageMB)},
			}
		},
	}
}
