package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/sys/durable"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
	"bellwether/media/mediaserver/kv"
)

// ringName is the part that a PN's backup has in the place of the cluster state: a ringLine a line.
const ringName = "ring.age"

// pnFiles make a machine a PN. The settings are last: without them it does not start.
var pnFiles = []string{"trust.json", "pn.json"}

// Ring is what a backup has of a P2P-SIP ring, beside voicemail and call records.
type Ring struct {
	Domain string
	PNs    int
	Users  []directory.User       // with AOR, Password, Since, Name and Site
	Shared map[string][]kv.Record // records that every PN keeps, by key
	Lacks  []string
}

// ringLine is a subscriber, or a shared key.
type ringLine struct {
	IMPI    string        `json:"impi,omitempty"`
	HA1     [4]string     `json:"ha1,omitzero"`    // MD5 and SHA-256 for the IMPI, then for its short name
	Since   uint64        `json:"since,omitempty"` // tells the holder; version 0.2.0 wrote none
	Name    string        `json:"name,omitempty"`
	Site    string        `json:"site,omitempty"`
	Key     string        `json:"key,omitempty"`
	Records []savedRecord `json:"records,omitempty"`
}

func (l ringLine) check() error {
	if (l.IMPI == "") == (l.Key == "") || len(l.IMPI)+len(l.Key) > maxKeyName {
		return errors.New("a line is neither a subscriber nor a shared key")
	}
	return state.CheckUserName(l.Name)
}

func (r Ring) write(w io.Writer) error {
	to := json.NewEncoder(w)
	for _, u := range r.Users {
		impi := strings.TrimPrefix(u.AOR, "sip:")
		full, short := u.Password.Credentials(impi), u.Password.Credentials(api.ShortName(impi))
		if err := to.Encode(ringLine{IMPI: impi, HA1: [4]string{full.MD5, full.SHA256, short.MD5, short.SHA256}, Since: u.Since, Name: u.Name, Site: u.Site}); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(r.Shared)) {
		line := ringLine{Key: key}
		for _, record := range r.Shared[key] {
			line.Records = append(line.Records, savedRecord{Name: record.Name, Value: record.Value})
		}
		if err := to.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

func (b *Backup) readRing() error {
	r := &Ring{Domain: b.Manifest.Cluster, PNs: b.Manifest.Nodes, Shared: map[string][]kv.Record{}}
	b.Ring = r
	return eachLine(&b.contents, ringName, func(l ringLine) error {
		if l.IMPI != "" {
			r.Users = append(r.Users, directory.User{AOR: "sip:" + l.IMPI, Since: l.Since, Name: l.Name, Site: l.Site, Password: directory.PasswordOf(api.NewSubscriber{
				IMPI: l.IMPI, HA1: api.Credentials{MD5: l.HA1[0], SHA256: l.HA1[1]}, ShortHA1: api.Credentials{MD5: l.HA1[2], SHA256: l.HA1[3]},
			})})
		}
		for _, record := range l.Records {
			r.Shared[l.Key] = append(r.Shared[l.Key], kv.Record{Name: record.Name, Value: record.Value})
		}
		return nil
	})
}

// pnKey returns the key of a PN's backups. It is random, since a PN that is stolen knows the ring's secret.
func pnKey(dir string) (Key, error) {
	key, err := ReadKey(KeyFile(dir))
	if errors.Is(err, fs.ErrNotExist) || err == nil && key == "" {
		key = Key("bwbackup1-" + rand.Text() + rand.Text())
		err = key.Save(dir)
	}
	return key, err
}

// createOfRing is Create at the PN of a Keeper.
func (k *Keeper) createOfRing(ctx context.Context, path string, src Source) (Manifest, error) {
	r, dir := k.Ring(ctx), k.Config.Node.DataDir
	m := Manifest{
		Format: Format, Schema: state.Version, Made: time.Now().UTC().Truncate(time.Second), Version: k.Version,
		Ring: true, Cluster: r.Domain, Node: k.Config.Node.Name, Nodes: r.PNs, Subscribers: len(r.Users),
	}
	src.Lacks, src.Voicemail = r.Lacks, k.Voicemail
	files, err := readFiles(dir, pnFiles)
	key, errKey := pnKey(dir)
	if err = cmp.Or(err, errKey); err == nil {
		err = createFile(ctx, path, dir, key, &m, ringName, r.write, Node{Files: files}, src)
	}
	if err != nil {
		return m, fmt.Errorf("create a backup: %w", err)
	}
	return m, nil
}

// SettlePN gives a directory without a PN the settings, the certificate and the key of the PN that made the backup.
func (b Backup) SettlePN(dir string) error {
	if b.Node.Files[pnFiles[len(pnFiles)-1]] == nil {
		return errors.New("the backup is of a cluster's pn worker; restore its node with a backup of the cluster")
	}
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = b.contents.key.Save(dir)
	}
	for _, name := range pnFiles {
		if text := b.Node.Files[name]; err == nil && text != nil {
			err = durable.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
	}
	if err != nil {
		return fmt.Errorf("restore the PN's files: %w", err)
	}
	return nil
}

// EachCallFile passes the files of call records, by their names in a replica.Store.
func (b Backup) EachCallFile(fn func(name string, content io.Reader) error) error {
	for _, pieces := range b.contents.callFiles() {
		if err := fn(pieces[0].File, &pieceReader{contents: &b.contents, left: pieces}); err != nil {
			return err
		}
	}
	return nil
}
