package backend

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/service/adminquery"
)

// noteAudioCopies adds to a view what the active voicemail worker reports of its files.
func (s *Backend) noteAudioCopies(v *plan.View) {
	g, _ := v.State.VoicemailGroup()
	v.AudioSharded = len(service.MediaGroups(v.State)) > service.AudioCopies
	storage := s.cfg.Hub.Picture().Loads[g.ID].Storage
	if storage == nil { // it has not reported yet
		v.AudioUncopied = v.Workers[v.State.ActiveNode(g.ID)]
		return
	}
	v.AudioStored, v.AudioMissing = storage.Bytes > 0 || storage.Uncopied > 0, storage.Missing > 0
	nodes := service.AudioNodes(v.State, func(g state.GroupID) bool { return v.Workers[v.State.ActiveNode(g)] })
	thirdRefused := storage.Copies >= 2 && storage.Error != ""
	v.AudioUncopied = storage.Copies == 0 || storage.Uncopied > 0 && !thirdRefused || !v.AudioMissing && !slices.Equal(storage.Nodes, nodes)
}

// verifyAudioCopies has the nodes read their files before one leaves that may have the only intact ones.
func (s *Backend) verifyAudioCopies(ctx context.Context, v *plan.View, r api.PlanRequest) {
	leaves := (r.Kind == api.NodeRemove || r.Kind == api.NodeReplace) && v.Workers[r.Target]
	if !leaves || !v.AudioStored || v.AudioUncopied {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	g, _ := v.State.VoicemailGroup()
	intact, err := role.Ask(ctx, s.cfg.Hub.Role(g.ID), adminquery.VerifyAudio, role.None{})
	v.AudioUncopied = err != nil || !intact
}
