package form

// Changed is an error of Send: somebody else changed what the form began with. Spec is
// the form as it begins now, with the same fields.
type Changed struct {
	Spec Spec
	Err  error // that says so
}

// Error is that of Err.
func (c Changed) Error() string { return c.Err.Error() }

// Unwrap returns Err.
func (c Changed) Unwrap() error { return c.Err }

// anew is the form as it begins now, with what was written in it. What somebody else
// changed is told at its field.
func (f Form) anew(c Changed) Form {
	next := New(c.Spec)
	next.about, next.read = f.about, f.read
	next.err, next.faults = c.Err, map[string]string{}
	for i, x := range next.Fields {
		was, written := f.Fields[i].Value, f.inputs[i].Value()
		kept := written != was
		if kept {
			next.inputs[i] = next.inputs[i].Set(written)
		}
		switch {
		case x.Value == was:
		case kept && x.Value == "":
			next.faults[x.Name] = "now empty"
		case kept:
			next.faults[x.Name] = "now " + x.Value
		case was == "":
			next.faults[x.Name] = "changed"
		default:
			next.faults[x.Name] = "changed; was " + was
		}
	}
	return next.blamed()
}
