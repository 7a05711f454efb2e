package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/controller/provisioning/configtext"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/voicemail"
)

// Local is the machine of the operator's command line.
type Local struct {
	Dir    string // of the file, where relative names begin
	Getenv func(name string) string
	// Audio reads a recording, and returns it as WAV.
	Audio func(name string, longest time.Duration) ([]byte, error)
}

// resolver gives a configuration what its file names.
type resolver struct {
	*File
	local    *Local
	domain   string
	warnings []string
}

// Resolve reads the secrets, certificates and recordings that the file names, and turns passwords
// into their hashes. A secret that is not there is a warning, and a stored one stays. Without
// a Local it opens nothing, and a file that names a secret is refused.
func (f *File) Resolve(local *Local, domain string) (warnings []string, _ error) {
	r := resolver{File: f, local: local, domain: domain}
	for _, section := range configtext.Sections() {
		for object := range configtext.Objects(&f.Config, section) {
			r.object(object, configtext.KeyOf(object))
		}
	}
	return r.warnings, f.err()
}

// object resolves a struct. Its recordings may be in a folder with the name of its key.
func (r *resolver) object(object reflect.Value, key string) {
	first := int(object.FieldByName("Line").Int())
	for _, f := range configtext.FieldsOf(object.Type()) {
		v := object.Field(f.Index)
		if v.IsZero() {
			continue
		}
		line := cmp.Or(r.fieldLines[fieldAt{first, f.Name}], first)
		switch field := v.Addr().Interface().(type) {
		case **api.Secret:
			r.secret(*field, line, f.Name != "client-cert" && f.Name != "client-key")
		case **api.ConfigMailbox:
			r.object(v.Elem(), key)
		case *string:
			if (f.Name == "ca" || f.Name == "smtp-ca") && !strings.Contains(*field, "-----BEGIN") {
				*field = r.certificates(*field, line)
			}
		}
	}
	switch o := object.Addr().Interface().(type) {
	case *api.ConfigUser:
		r.credentials(o)
	case *api.ConfigMailbox:
		if o.Greeting != "" && o.Greeting != api.StockGreeting {
			o.Audio = r.audio(key, o.Greeting, voicemail.MaxGreeting, first)
		}
	case *api.ConfigAttendant:
		for name := range o.Prompts {
			o.Prompts[name] = r.audio(key, name, attendant.MaxPrompt, first)
		}
	}
}

func (r *resolver) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.local.Dir, name)
}

// isLocal reports whether files and variables can be read, and if not, says so.
func (r *resolver) isLocal(line int) bool {
	if r.local == nil {
		r.problem(line, "the SSH console reads no file and no variable", "run the command in a shell, or write "+configtext.Hidden+" for a secret that is stored")
	}
	return r.local != nil
}

func (r *resolver) secret(s *api.Secret, line int, oneLine bool) {
	if s.File+s.Env == "" || !r.isLocal(line) {
		return
	}
	absence := "the variable " + s.Env + " is not set"
	if s.File == "" {
		s.Value = r.local.Getenv(s.Env)
	} else {
		data, err := smallfile.Read(r.path(s.File))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.problem(line, err.Error(), "name a file that you can read")
			return
		}
		s.Value, absence = config.Text(data), "the file "+r.path(s.File)+" is missing or empty"
	}
	if oneLine {
		s.Value = strings.TrimRight(s.Value, "\r\n")
	}
	if s.Value == "" && len(r.warnings) < maxProblems {
		r.warnings = append(r.warnings, fmt.Sprintf("%s:%d: %s; a stored secret stays", r.Name, line, absence))
	}
}

func (r *resolver) certificates(name string, line int) string {
	if !r.isLocal(line) {
		return ""
	}
	data, err := smallfile.Read(r.path(name))
	if err != nil {
		r.problem(line, err.Error(), "name a file with certificates in PEM, or write them here")
	}
	return string(data)
}

// credentials leaves no password in the configuration.
func (r *resolver) credentials(u *api.ConfigUser) {
	s := api.NewSubscriber{IMPI: api.QualifiedIMPI(u.User, r.domain)}
	if u.Password.Given() {
		if strings.ContainsAny(u.Password.Value, "\r\n\x00") {
			r.problem(u.Line, "the password of user "+shown(u.User)+" has more than one line", "give one line")
		}
		s.Realm = cmp.Or(u.Realm, provisioning.RealmOf(s.IMPI))
		provisioning.Algorithms(nil).SetPassword(&s, u.Password.Value)
		u.Password = &api.Secret{HA1: []string{s.HA1.MD5, s.HA1.SHA256, s.ShortHA1.MD5, s.ShortHA1.SHA256}}
	}
	if u.SIM.Given() {
		usim, err := provisioning.ParseUSIM(u.SIM.Value)
		if err == nil {
			s.AKA, err = usim.Keys(s.IMPI)
		}
		if err != nil {
			cause, write, _ := strings.Cut(err.Error(), "; ")
			r.problem(u.Line, "the SIM of user "+shown(u.User)+": "+cause, write)
			return
		}
		u.SIM = &api.Secret{Value: s.AKA.K + " " + s.AKA.OPc}
	}
}

// audio returns a recording from the folder of its owner, or else from that of the file; nil if it is in neither.
func (r *resolver) audio(owner, name string, longest time.Duration, line int) []byte {
	if r.local == nil {
		return nil
	}
	for _, path := range []string{filepath.Join(r.local.Dir, folderOf(owner), name), r.path(name)} {
		file, err := r.local.Audio(path, longest)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		if err != nil {
			cause, write, _ := strings.Cut(err.Error(), "; ")
			r.problem(line, cause, cmp.Or(write, "name a WAV, MP3 or M4A file"))
		}
		return file
	}
	return nil
}

// folderOf returns the name of the folder with the recordings of a number.
func folderOf(owner string) string {
	if name := url.PathEscape(owner); strings.Trim(name, ".") != "" && name != InFolder {
		return name
	}
	return "_" + owner
}
