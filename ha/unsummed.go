package ha

// summedLate reports whether a record is hashed only once a digest needs it, or the next such
// record enters its bucket. Records of this size are mostly of calls, and often
// replaced or deleted before that. The upper bound limits the work under the table's lock.
func summedLate(r Record) bool {
	return r.Key != "" && len(r.Value) >= 1<<8 && len(r.Value) <= 8<<10
}

func (k *kept) summand(key string) uint64 {
	if k.sum != 0 {
		return k.sum
	}
	return summand(k.record(0, key))
}

// putOff makes key the unsummed one, and sums its predecessor. No view may share the bucket.
func (b *bucket) putOff(key string) {
	if b.unsummed != "" {
		k := *b.records[b.unsummed] // a view may hold the original
		k.sum = k.summand(b.unsummed)
		b.records[b.unsummed] = &k
		b.digest += k.sum
	}
	b.unsummed = key
}

func (b *bucket) forgetUnsummed(key string) {
	if b.unsummed == key {
		b.unsummed = ""
	}
}

func (b *bucket) wholeDigest() uint64 {
	if b.unsummed == "" {
		return b.digest
	}
	return b.digest + b.records[b.unsummed].summand(b.unsummed)
}
