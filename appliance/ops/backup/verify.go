package backup

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Close releases the files of a verified backup.
func (b *Backup) Close() { b.files.close() }

// verifyContents decrypts every object, and counts anew.
func (b *Backup) verifyContents(ctx context.Context, path string, progress Progress) (err error) {
	c, m := &b.contents, &b.Manifest
	*c, err = readContents(c.entries, c.key)
	indexed := !isUnreadable(err)
	if !indexed {
		err = c.rebuildIndex(ctx)
	}
	if err != nil {
		return err
	}
	verified := progress.begin(ctx, "decrypted", sizeOf(c.objects))
	var wanted []object
	broken := map[string]bool{}
	for _, o := range c.objects {
		if _, err := c.read(o); err != nil {
			broken[o.Name] = broken[o.Name] || c.entries[o.Name] != nil || !m.Incremental
			delete(c.entries, o.Name)
			wanted = append(wanted, o)
		} else if err := verified.add(o.Size); err != nil {
			return err
		}
	}
	var lost, elsewhere []object
	for _, o := range b.findIn(filepath.Dir(path), wanted, verified) {
		if broken[o.Name] {
			lost = append(lost, o)
		} else {
			elsewhere = append(elsewhere, o)
		}
	}
	losses, err := b.losses(lost, indexed)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	if b.lossy = len(losses) > 0; b.lossy {
		b.Damaged = fmt.Errorf("%w: it lacks %s", ErrDamaged, strings.Join(losses, "; "))
	}
	lacks := slices.Concat(m.Contents.Lacks, losses)
	if len(elsewhere) > 0 {
		b.Unresolved = fmt.Errorf("%d MB of its audio and call records are in the later backups of node %s; put those, intact, in the same folder", megabytes(sizeOf(elsewhere)), m.Node)
		lacks = append(lacks, b.Unresolved.Error())
	}
	m.Contents, b.Expired, err = c.count(time.Now())
	m.Contents.Lacks = lacks
	return err
}

// findIn takes objects from the backups of a folder, and returns those that none has intact.
func (b *Backup) findIn(dir string, wanted []object, verified *meter) []object {
	names, _ := files(dir, backupSuffixes...) // the caller reports what is not found
	for _, name := range slices.Backward(names) {
		if len(wanted) == 0 {
			break
		}
		other := contents{key: b.contents.key}
		other.entries, _ = b.files.scan(verified.ctx, name) // a damaged backup has intact objects too
		wanted = slices.DeleteFunc(wanted, func(o object) bool {
			if other.entries[o.Name] == nil || verified.ctx.Err() != nil {
				return false
			}
			if _, err := other.read(o); err != nil {
				return false
			}
			b.contents.entries[o.Name] = other.entries[o.Name]
			return verified.add(o.Size) == nil
		})
	}
	return wanted
}
