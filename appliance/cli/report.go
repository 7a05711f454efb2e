package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// Codes of errors with --json beside those of the API, and as stable.
const (
	interrupted api.Code = "interrupted" // the command was ended from outside
	failed      api.Code = "failed"      // something on this machine, such as a file
)

// report prints an error, for scripts as one api.Error in one line, and returns
// the exit code that it means.
func report(w io.Writer, err error, asJSON bool) int {
	if err == nil {
		return OK
	}
	code, lines := explain(err)
	exit := Failed
	if errors.As(err, new(*usageError)) {
		exit = Usage
	}
	if !asJSON {
		for _, l := range lines {
			fmt.Fprintln(w, clean(l))
		}
		return exit
	}
	fault := api.Error{Code: code, Message: strings.TrimPrefix(strings.Join(lines, "\n"), prefix)}
	if of := new(api.Error); errors.As(err, &of) && of.WhatToDo != "" {
		if what, ok := strings.CutSuffix(fault.Message, "; "+of.WhatToDo); ok {
			fault.Message, fault.WhatToDo = what, of.WhatToDo
		}
	} else if exit == Usage {
		fault.Message, fault.WhatToDo, _ = strings.Cut(fault.Message, "; ")
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(fault) // as with lines: nobody is left to tell
	return exit
}

const prefix = "bellwether: "

// explain says what an error means, in a line or, where there are several
// faults in a file, in one for each.
func explain(err error) (api.Code, []string) {
	var usage *usageError
	var problems config.Problems
	var lines provisioning.Faults
	var file *fs.PathError
	switch {
	case errors.As(err, &problems):
		for _, p := range problems {
			lines = append(lines, p.Error())
		}
		return api.Invalid, lines
	case errors.As(err, &lines):
		return api.Invalid, lines
	case errors.As(err, &usage):
		return api.Invalid, []string{prefix + usage.Error()}
	case errors.Is(err, context.Canceled):
		return interrupted, []string{prefix + "interrupted"}
	case errors.As(err, &file) && file.Path == DefaultConfig && errors.Is(err, fs.ErrNotExist):
		return failed, []string{prefix + "there is no " + DefaultConfig + "; name a configuration with -c FILE or $" + configVariable + ", or write that file as docs/reference/installation.md shows"}
	}
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	switch denied := file != nil && errors.Is(err, fs.ErrPermission); {
	case denied && file.Op == "mkdir":
		text += "; run this as root, or name a directory of your own in the configuration"
	case denied:
		text += "; run this as root, or as a user with permission"
	}
	code := failed
	if of := new(api.Error); errors.As(err, &of) {
		code = of.Code
	}
	return code, []string{prefix + text}
}
