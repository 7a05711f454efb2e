//go:build !race || soak

package branches

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
)

func TestAPNMakesANightlyBackupAndRetriesItsHook(t *testing.T) {
	simulate(t, 1, 0, 0, func(f *firm) {
		b := f.branches[0]
		b.setPassword("1001", password)
		b.kill()
		y, m, d := time.Now().Date()
		time.Sleep(time.Until(time.Date(y, m, d+1, 2, 35, 0, 0, time.Local)))
		b.start()
		<-b.joined
		hook, share := filepath.Join(b.dir, "hook"), filepath.Join(b.dir, "share")
		f.must(os.WriteFile(hook, []byte("#!/bin/sh\nexec cp \"$1\" \"$HOME/share/\"\n"), 0o700))
		source := pnadmin.New(b.PN, pnadmin.Config{Self: b.peer(), Domain: domain, Dir: b.dir, BackupHook: hook, Log: slog.New(slog.NewTextHandler(f.Output(), nil))})
		ctx, cancel := context.WithCancel(f.Context())
		ended := make(chan struct{})
		go func() { source.Run(ctx); close(ended) }()
		defer func() { cancel(); <-ended }()
		after := func(wait time.Duration, copies int) (remedy string) {
			f.Helper()
			time.Sleep(wait)
			all, err := backup.List(share)
			if f.must(err); len(all) != copies || slices.ContainsFunc(all, func(l backup.Listed) bool { return l.Subscribers != 1 || len(l.Contents.Lacks) > 0 }) {
				f.Fatalf("at %v the copies are %+v, want %d complete ones", time.Now(), all, copies)
			}
			status, err := source.Status(ctx)
			f.must(err)
			if i := slices.IndexFunc(status.Alarms, func(a api.Alarm) bool { return a.Code == "backup_hook_failed:"+b.peer() }); i >= 0 {
				return status.Alarms[i].WhatToDo
			}
			return ""
		}
		// It makes up for the night that it has missed.
		if remedy := after(12*time.Minute, 0); !strings.Contains(remedy, "PN") {
			f.Errorf("the remedy for a hook that fails is %q", remedy)
		}
		f.must(os.Mkdir(share, 0o700))
		if after(12*time.Minute, 1) != "" {
			f.Error("the alarm outlasts its cause")
		}
		after(7*time.Minute, 2)
	})
}
