package api

import "context"

// BackupSource makes the backups of a node.
type BackupSource interface {
	// Backup writes a new file; see BackupRequest.
	Backup(ctx context.Context, file string) (Backup, error)
	// BackupProgress describes the backup that is being written.
	BackupProgress(ctx context.Context) (BackupProgress, error)
}

// BackupContents counts what a backup has beside the cluster state.
type BackupContents struct {
	Mailboxes   int   `json:"mailboxes"`
	Messages    int   `json:"messages"`
	Greetings   int   `json:"greetings"`
	Attendants  int   `json:"attendants"`
	AudioBytes  int64 `json:"audio_bytes"`
	CallRecords int   `json:"call_records"`
	// MissedCallRecords counts missed web calls, visitors' messages and marks.
	MissedCallRecords int `json:"missed_call_records,omitempty"`
	// Lacks names each missing part, with the cause. A complete backup has none.
	Lacks []string `json:"lacks,omitempty"`
}

// BackupProgress counts bytes of audio and call records. It is zero between backups.
type BackupProgress struct {
	Done  int64 `json:"done_bytes"`
	Total int64 `json:"total_bytes"`
}

// BackupProgress implements BackupSource.
func (c *Client) BackupProgress(ctx context.Context) (BackupProgress, error) {
	return get[BackupProgress](ctx, c, PathBackup, nil)
}
