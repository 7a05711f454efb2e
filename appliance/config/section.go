package config

import "strconv"

// section is an optional top-level key of the file with the keys below it.
type section struct {
	key         string
	example     string // shown when the section is malformed
	setDefaults func(c *Config)
	fields      func(r *reader, c *Config) fields // how each key is read into c
	values      func(c *Config) []value           // every key with its value, for Diff
	check       func(r *reader, c *Config)        // against the whole file; may be nil
}

// exampleOf shows how a top-level key is written; false for any other key.
func exampleOf(key string) (string, bool) {
	for _, s := range sections() {
		if s.key == key {
			return s.example, true
		}
	}
	example, ok := examples[key]
	return example, ok
}

func cdrSection() section {
	return section{
		key: "cdr", example: "cdr: {keep_days: 30}",
		setDefaults: func(c *Config) { c.CDR.KeepDays = 30 },
		fields: func(r *reader, c *Config) fields {
			return fields{"keep_days": parsed(r, "cdr.keep_days", &c.CDR.KeepDays,
				"write how many days call records are kept, or 0 for no call records", upTo(3650))}
		},
		values: func(c *Config) []value { return []value{{key: "cdr.keep_days", value: strconv.Itoa(c.CDR.KeepDays)}} },
	}
}

func traceSection() section {
	return section{
		key: "trace", example: "trace: {memory_mb: 16}",
		setDefaults: func(c *Config) { c.Trace.MemoryMB = 16 },
		fields: func(r *reader, c *Config) fields {
			return fields{"memory_mb": parsed(r, "trace.memory_mb", &c.Trace.MemoryMB,
				"write how many megabytes of SIP messages are kept, or 0 for none", upTo(4096))}
		},
		values: func(c *Config) []value {
			return []value{{key: "trace.memory_mb", value: strconv.Itoa(c.Trace.MemoryMB)}}
		},
	}
}

// upTo parses a number from 0 to limit.
func upTo(limit int64) func(string) (int, error) {
	return func(s string) (int, error) {
		n, err := number(0, limit)(s)
		return int(n), err
	}
}
