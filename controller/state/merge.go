package state

import "reflect"

// PutOver returns the command that stores what differs from the services that the proposer has read.
func (u MMTel) PutOver(base MMTel) Command {
	return Command{DialPlan: &DialPlanChange{PutMMTel: &u, BaseMMTel: &base}}
}

// PutOver returns the command that stores what differs from the extension that the proposer has read.
func (e Extension) PutOver(base Extension) Command {
	return Command{DialPlan: &DialPlanChange{PutExtension: &e, BaseExtension: &base}}
}

// Merge is a three-way merge: it returns stored, with the fields in which edited differs from base.
// A part that has been removed since stays removed. Without a base it returns edited.
func Merge[T MMTel | Extension](stored T, base *T, edited T) T {
	if base == nil {
		return edited
	}
	mergeFields(reflect.ValueOf(&stored).Elem(), reflect.ValueOf(*base), reflect.ValueOf(edited))
	return stored
}

func mergeFields(stored, base, edited reflect.Value) {
	for i := range stored.NumField() {
		switch s, b, e := stored.Field(i), base.Field(i), edited.Field(i); {
		case reflect.DeepEqual(b.Interface(), e.Interface()):
		case s.Type() == reflect.TypeFor[Names]():
			s.Set(reflect.ValueOf(s.Interface().(Names).merge(b.Interface().(Names), e.Interface().(Names))))
		case s.Kind() != reflect.Pointer || b.IsNil() || e.IsNil():
			s.Set(e)
		case !s.IsNil():
			part := reflect.New(s.Type().Elem()) // earlier states share the stored one
			part.Elem().Set(s.Elem())
			mergeFields(part.Elem(), b.Elem(), e.Elem())
			s.Set(part)
		}
	}
}

// merged returns a change whose services and extension are whole.
func (s *State) merged(d DialPlanChange) (*DialPlanChange, *Error) {
	if u := d.PutMMTel; u != nil {
		stored, _ := s.MMTel(u.IMPI)
		d.PutMMTel = new(Merge(stored, d.BaseMMTel, *u))
	}
	if e := d.PutExtension; e != nil {
		stored, _ := s.Extension(e.Number)
		if d.PutExtension = new(Merge(stored, d.BaseExtension, *e)); d.PutExtension.Validate() != nil {
			return nil, refuse(Conflict, "%s has been changed at the same time", e.Number)
		}
	}
	return &d, nil
}
