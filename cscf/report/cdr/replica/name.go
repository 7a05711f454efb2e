package replica

// CheckName returns an error unless Store.Restore accepts the name.
func CheckName(name string) error { return checkName(name) }
