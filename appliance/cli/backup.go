package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/tui/view"
)

func (a *app) backups() *cobra.Command {
	return group("backup", "Back up and restore the cluster or ring", []string{"dump", "snapshot"},
		a.backupCreate(), a.backupList(), a.backupVerify(), a.backupRestore())
}

func (a *app) backupCreate() *cobra.Command {
	return &cobra.Command{
		Use: "create [FILE]", Short: "Write a new backup file", Args: between(0, "a FILE"),
		Annotations: runs(onNode | onPN),
		Long: "Write a backup to a new file on the node: the cluster state with the subscribers' secrets, mailboxes,\n" +
			"messages, attendants, call records, the node's configuration and certificates and, on a voter, the\n" +
			"certificate authority. If a part cannot be fetched, the rest is written, and the command fails. Without FILE,\n" +
			"the backup goes to backups in the data directory, and backup.hook copies it. Registrations and calls are not\n" +
			"included: phones re-register. The file is encrypted: keep a copy of backup.key from the data\n" +
			"directory, which is the same on every node. Each node also makes a nightly backup, and keeps 14.\n\n" + aboutRingBackups,
		Example:    "  bellwether backup create\n  bellwether backup create /var/backups/bellwether-monday.tar",
		SuggestFor: []string{"make", "save", "write", "export"},
		RunE: a.askWithin(math.MaxInt64, func(ctx context.Context, c *api.Client, args []string) error {
			file := ""
			if len(args) > 0 {
				var err error
				if file, err = filepath.Abs(args[0]); err != nil {
					return fmt.Errorf("find the file: %w", err)
				}
			}
			b, err := a.backUp(ctx, c, file)
			if err != nil {
				return err
			}
			b.Contents = cmp.Or(b.Contents, new(api.BackupContents))
			incomplete := checkComplete(b.File, *b.Contents)
			if a.json {
				return cmp.Or(a.print(b), incomplete)
			}
			if s, err := c.Status(ctx); err == nil && s.Ring != nil {
				fmt.Fprintf(a.out, "%s holds %s\n", clean(b.File), ringContents(b.Subscribers))
				a.printContents(*b.Contents)
			} else if err == nil && view.Standalone(s) {
				fmt.Fprintf(a.out, "%s holds %s\n", clean(b.File), standaloneContents)
				a.printRecordCounts(*b.Contents)
			} else {
				fmt.Fprintf(a.out, "%s holds %d subscriber%s, %d worker%s and %d node%s, at index %d\n", clean(b.File),
					b.Subscribers, ending(b.Subscribers), b.Workers, ending(b.Workers), b.Nodes, ending(b.Nodes), b.Index)
				a.printContents(*b.Contents)
			}
			fmt.Fprintf(a.out, "it cannot be read without %s; keep a copy of that key elsewhere\n", clean(b.Key))
			return incomplete
		}),
	}
}

// checkComplete fails for a backup that lacks a part, so that no script takes it for a whole one.
func checkComplete(file string, c api.BackupContents) error {
	if len(c.Lacks) == 0 {
		return nil
	}
	return fmt.Errorf("the backup %s is incomplete: it lacks %s; keep the last complete one, fix the cause, and make another",
		file, strings.Join(c.Lacks, ", and "))
}

// backUp has a backup written to a file. The service of the package sees little of the
// machine, so it writes one of its own, which is moved.
func (a *app) backUp(ctx context.Context, c *api.Client, file string) (b api.Backup, err error) {
	if file == "" || !a.packaged() || a.socket != "" || a.pass != "" || len(a.at) > 0 || !exists(defaultSocket) && a.pnHome() != p2p.DefaultDir {
		return a.watchBackup(ctx, c, file)
	}
	if os.Geteuid() != 0 {
		return b, errors.New("only root can write a backup outside the node's directory; use sudo, or name no file")
	}
	err = durable.Create(file, 0o600, durable.Seekable(func(w *os.File) error {
		temp := filepath.Join(backup.Dir(a.dataDir()), fmt.Sprint(durable.TempPrefix, time.Now().UnixNano()))
		if b, err = a.watchBackup(ctx, c, temp); err != nil {
			return err
		}
		own, err := os.OpenRoot(backup.Dir(a.dataDir()))
		if err != nil {
			return err
		}
		defer own.Close()
		f, err := own.Open(filepath.Base(b.File))
		if err != nil {
			return err
		}
		defer f.Close()
		return cmp.Or(own.Remove(filepath.Base(b.File)), backup.Copy(ctx, w, f, a.backupProgress()))
	}))
	if errors.Is(err, fs.ErrExist) {
		return b, fmt.Errorf("%s exists; choose another file name", file)
	}
	b.File = file
	return b, err
}

// dataDir is that of the PN or the configuration, or the usual one.
func (a *app) dataDir() string {
	if dir := a.pnHome(); dir != "" {
		return dir
	}
	if cfg, err := config.Load(a.config); err == nil {
		return cfg.Node.DataDir
	}
	return "/var/lib/bellwether"
}

func (a *app) backupList() *cobra.Command {
	return &cobra.Command{
		Use: "list [FOLDER]", Short: "List the backups of this node, or of a folder", Args: between(0, "a FOLDER"),
		Annotations: runs(onNode | onPN),
		Example:     "  bellwether backup list\n  bellwether backup list /var/backups",
		PreRunE:     a.readsData,
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := backup.List(append(args, backup.Dir(a.dataDir()))[0])
			if err != nil {
				return err
			}
			if a.json {
				return a.print(all)
			}
			t := a.table(a.out, "FILE", "VERSION", "SUBSCRIBERS", "MESSAGES", "MB", "NOTE").spared("MESSAGES", "SUBSCRIBERS", "MB")
			for _, b := range all {
				var notes []string
				if len(b.Contents.Lacks) > 0 {
					notes = append(notes, "incomplete")
				}
				if b.Incremental {
					notes = append(notes, "needs later files")
				}
				t.add(b.File, cmp.Or(b.Error, b.Version), b.Subscribers, b.Contents.Messages, roundedUpMB(b.Bytes), strings.Join(notes, ", "))
			}
			return t.end()
		},
	}
}

const keyFlag = "`FILE` with the cluster's backup key (default: backup.key in the data directory)"

// openBackup verifies one with the key in a file.
func (a *app) openBackup(ctx context.Context, file, keyFile string) (backup.Backup, error) {
	key, unread := backup.ReadKey(cmp.Or(keyFile, backup.KeyFile(a.dataDir())))
	b, err := backup.Verify(ctx, file, key, a.backupProgress())
	if errors.Is(err, backup.ErrKey) && b.Manifest.Ring {
		err = fmt.Errorf("%w; name your copy of backup.key of PN %s with --key", cmp.Or(unread, errOtherPN), clean(b.Manifest.Node))
	} else if errors.Is(err, backup.ErrKey) {
		err = fmt.Errorf("%w; name your copy of backup.key of cluster %s with --key", cmp.Or(unread, err), b.Manifest.Cluster)
	}
	if _, missing := os.Stat(file); err != nil && errors.Is(missing, fs.ErrNotExist) {
		err = fmt.Errorf("%w; give the full path, as 'bellwether backup list' shows it", err)
	}
	return b, err
}

func (a *app) backupVerify() *cobra.Command {
	var key string
	c := &cobra.Command{
		Use: "verify FILE", Short: "Verify a backup and show its contents", Args: exactly("a FILE"),
		Annotations: runs(onNode | onPN),
		Long:        "Check and decrypt all of a backup, and count what it would restore. No running node is needed.\nThe command fails for a backup that is damaged or incomplete.",
		Example:     "  bellwether backup verify /var/backups/bellwether-monday.tar",
		SuggestFor:  []string{"check", "test", "show"},
		RunE: func(cmd *cobra.Command, args []string) error {
			b, err := a.openBackup(cmd.Context(), args[0], key)
			defer b.Close()
			if err != nil {
				return err
			}
			if b.Damaged != nil {
				return fmt.Errorf("verify %s: %s; use another backup, or see with 'bellwether backup restore --dry-run' what this one still has", args[0], clean(b.Damaged.Error()))
			}
			if b.Unresolved != nil {
				return fmt.Errorf("verify %s: %w", args[0], b.Unresolved)
			}
			var incomplete error
			if !slices.Contains(b.Manifest.Contents.Lacks, backup.LacksInFormat2) { // which has all that its release saved
				incomplete = checkComplete(args[0], b.Manifest.Contents)
			}
			if a.json {
				return cmp.Or(a.print(b.Manifest), incomplete)
			}
			a.printManifest(b)
			if incomplete == nil {
				fmt.Fprintln(a.out, "The backup is intact.")
			}
			return incomplete
		},
	}
	c.Flags().StringVar(&key, "key", "", keyFlag)
	return c
}

func (a *app) printManifest(b backup.Backup) {
	m := b.Manifest
	if m.Ring {
		a.printRingManifest(m)
		return
	}
	fmt.Fprintf(a.out, "Cluster      %s (%s)\nMade         %s on node %s, version %s\n", clean(m.Cluster), clean(m.ClusterID), stamp(m.Made), clean(m.Node), clean(m.Version))
	if cfg, err := config.Parse("", b.Node.Config); err == nil && cfg.Standalone {
		a.printItem("Holds", standaloneContents)
		a.printRecordCounts(m.Contents)
	} else {
		fmt.Fprintf(a.out, "Holds        %d subscriber%s, %d worker%s, %d node%s, at index %d\n", m.Subscribers, ending(m.Subscribers), m.Workers, ending(m.Workers), m.Nodes, ending(m.Nodes), m.Index)
		a.printContents(m.Contents)
	}
	if m.Incremental {
		a.printItem("Needs", "the later backups in its folder")
	}
}

// offline loads the configuration and the identity of a node that is stopped.
func (a *app) offline() (cfg *config.Config, id *identity.Identity, err error) {
	if cfg, err = config.Load(a.config); err != nil {
		return nil, nil, err
	}
	if id, err = identity.Load(cfg.Node.DataDir, cfg.Node.Name); err != nil {
		return nil, nil, err
	}
	return cfg, id, nil
}

func memberNames(m state.Membership) (names []string) {
	for _, c := range m.Members {
		names = append(names, c.Name)
	}
	return names
}

// stopped keeps a node from running until the file is closed. That its log can be
// opened would not tell: while its front process cannot start nobody has it most
// of the time, and the worker process goes on writing registrations.
func stopped(cfg *config.Config) (*os.File, error) {
	f, err := identity.Hold(cfg.Node.DataDir)
	if errors.Is(err, identity.ErrHeld) {
		return nil, fmt.Errorf("check that node %s is stopped: the node is running; stop it first", cfg.Node.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("check that node %s is stopped: %w", cfg.Node.Name, err)
	}
	return f, nil
}

// others says what has to be done on the other controllers of a node that begins alone.
func (a *app) others(cfg *config.Config, controllers []string) {
	var names []string
	for _, n := range controllers {
		if n != cfg.Node.Name {
			names = append(names, n)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(a.out, "On %s: stop the node, and once this one runs, run 'bellwether recover' there BEFORE it starts again.\n"+
			"Two nodes that start with their old logs could continue as the old cluster.\n"+
			"A reinstalled node joins with a new token: 'bellwether cluster token NODE'.\n", clean(strings.Join(names, ", ")))
	}
}

// restorable returns the configuration by which a backup is restored here: on a bare
// machine that of the node which made it.
func (a *app) restorable(b backup.Backup, to newAddresses) (cfg *config.Config, err error) {
	if cfg, err = config.Load(a.config); errors.Is(err, fs.ErrNotExist) {
		cfg, err = config.ParseKeeping(a.config, b.Node.Config)
	}
	if err == nil {
		cfg, err = restoreTarget(cfg)
	}
	if err != nil {
		return nil, err
	}
	if cfg, err = to.in(cfg, nil); err != nil {
		return nil, err
	}
	if err := checkPresent(cfg, giveAddresses); err != nil {
		return nil, err
	}
	m := b.Manifest
	switch own, err := pki.LoadCluster(identity.Dir(cfg.Node.DataDir)); {
	case err == nil && own.ID != m.ClusterID:
		return nil, fmt.Errorf("the backup belongs to cluster %s (%s), this node to %s (%s); nothing was changed", m.Cluster, m.ClusterID, own.Name, own.ID)
	case err != nil && cfg.Node.Name != m.Node:
		return nil, fmt.Errorf("node %s has no certificate, and the backup has that of %s; restore it on that machine", cfg.Node.Name, m.Node)
	}
	return cfg, nil
}

// othersStopped refuses to bring an old state back beside nodes that serve.
func othersStopped(cfg *config.Config, restored state.Membership) error {
	current, _ := identity.Members(cfg) // a damaged file is about to be replaced
	asked := map[string]bool{cfg.Cluster.Address.String(): true}
	for _, other := range append(current.Members, restored.Members...) {
		if asked[other.Addr] {
			continue
		}
		asked[other.Addr] = true
		if c, err := net.DialTimeout("tcp", other.Addr, time.Second); err == nil {
			c.Close()
			return fmt.Errorf("node %s is still running; stop all nodes to roll back to the backup, or give --node-only to rejoin only this machine to the running cluster", other.Name)
		}
	}
	return nil
}

// restoreNode brings back what makes a machine its node, and nothing of the cluster state.
func (a *app) restoreNode(ctx context.Context, b backup.Backup, cfg *config.Config, f consent) error {
	if b.Manifest.Node != cfg.Node.Name {
		return fmt.Errorf("the backup has the files of node %s, and this is %s; use a backup made by this node", b.Manifest.Node, cfg.Node.Name)
	}
	if !a.json && cfg.Standalone {
		a.printItem("Plan", cfg.Node.DataDir+" gets its missing configuration and certificates, and nothing else")
	} else if !a.json {
		fmt.Fprintf(a.out, "Plan: node %s gets its missing configuration and certificates; the rest is replicated from the other nodes\n", cfg.Node.Name)
		a.printNodeOnlyLoss(b.State, cfg.Node.Name)
	}
	if !a.json {
		a.printItem("Lacks", b.Manifest.Contents.Lacks...)
		a.printConsoleKeys(b, cfg)
	}
	if !f.dry {
		if err := a.agree(ctx, f); err != nil {
			return err
		}
		if err := cmp.Or(b.SettleMembers(cfg.Node.DataDir), b.Settle(cfg), identity.MarkBegun(cfg.Node.DataDir)); err != nil {
			return err
		}
		fmt.Fprintf(a.err, "done; start it: %s\n", a.starter())
	}
	if a.json {
		return a.print(b.Manifest)
	}
	return nil
}

func (a *app) backupRestore() *cobra.Command {
	var nodeOnly, oldCredentials bool
	var to newAddresses
	var key, user string
	var f consent
	c := &cobra.Command{
		Use: "restore FILE", Short: "Restore a backup, or one user of it", Args: exactly("a FILE"),
		Annotations: runs(onNode | onPN),
		Long: "Restore the cluster from a backup, on a stopped node. The whole file is verified before anything\n" +
			"is changed. The node then starts alone with that state; its old log and store are moved aside, and\n" +
			"their new names are printed. The other controllers rejoin with empty logs; follow the printed steps.\n" +
			"The node keeps its own voicemail, registrations and call records, and the backup adds what is missing.\n" +
			"Passwords, SIMs and access that were replaced or revoked after the backup stay so.\n" +
			"Damaged parts of the file are left out, and named. It may be compressed with gzip.\n" +
			"A machine without a configuration becomes the node that made the backup.\n" +
			"In another subnet, the node takes its addresses from the configuration or from the flags.\n\n" + aboutRingRestores,
		Example:    "  bellwether backup restore /var/backups/bellwether-monday.tar -c n1.yaml\n  bellwether backup restore monday.tar --user 21\n  bellwether backup restore monday.tar --key backup.key \\\n    --cluster-address 10.1.0.1 --service-address 10.1.0.11",
		SuggestFor: []string{"load", "import"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.shows(f); err != nil {
				return err
			}
			if nodeOnly && to != (newAddresses{}) {
				return usagef("--node-only keeps the node's addresses; for a machine at another address, use 'bellwether node replace'")
			}
			if cmd.Flags().Changed("user") && (user == "" || nodeOnly || oldCredentials || to != newAddresses{}) {
				return usagef("--user takes one user, and neither --node-only, --old-credentials nor addresses")
			}
			b, err := a.openBackup(cmd.Context(), args[0], key)
			defer b.Close()
			if err != nil {
				return err
			}
			if warning := b.Warning(); warning != "" {
				fmt.Fprintln(a.err, "warning:", clean(warning))
			}
			b.OldCredentials = oldCredentials
			if user != "" {
				return a.restoreUser(cmd, b, user, f)
			}
			if b.Ring != nil || a.pnHome() != "" {
				return a.restoreRing(cmd.Context(), b, nodeOnly, to, f)
			}
			cfg, err := a.restorable(b, to)
			if err != nil {
				return err
			}
			if !f.dry {
				_ = os.MkdirAll(cfg.Node.DataDir, 0o750) // else it cannot be held
				held, err := stopped(cfg)
				if err != nil {
					return err
				}
				defer held.Close()
			}
			b.Node.Config = []byte(cfg.Text)
			if nodeOnly {
				return a.restoreNode(cmd.Context(), b, cfg, f)
			}
			move, err := moveTo(cfg, b.State)
			if err != nil {
				return err
			}
			b.State = move.State
			if err := othersStopped(cfg, move.Members); err != nil && !f.dry {
				return err
			}
			m, controllers := b.Manifest, memberNames(move.Members)
			target := backup.Target{
				DataDir: cfg.Node.DataDir, RunDir: cfg.Node.RunDir, Node: cfg.Node.Name, ClusterID: m.ClusterID, Controllers: controllers,
				Members: move.Members, NewAddresses: len(move.Dropped) > 0, Progress: a.backupProgress(),
			}
			if f.dry && a.json {
				return a.print(restorePlan{m, b.Kept(target).Access})
			}
			if !a.json {
				a.printManifest(b)
				kept := b.Kept(target)
				a.printRestorePlan(b, kept, cfg)
				a.printRestoredAccess(kept.Access, cfg)
				a.printItem("Warning", deadEndsOf(kept.State).Warnings()...)
				a.printConsoleKeys(b, cfg)
				a.printMove(cfg, move)
			}
			if f.dry {
				return nil
			}
			if err := a.agree(cmd.Context(), f); err != nil {
				return err
			}
			r, err := b.Restore(cmd.Context(), target)
			if diskspace.Exhausted(err) {
				return fmt.Errorf("%w; free space there, and restore again", err)
			}
			if err == nil && cfg.Node.Name == m.Node {
				err = b.Settle(cfg)
			}
			if err == nil {
				err = to.save(cfg)
			}
			if err != nil {
				return err
			}
			if a.json {
				return a.print(r)
			}
			for _, aside := range r.Aside {
				fmt.Fprintf(a.out, "set aside: %s\n", clean(aside))
			}
			fmt.Fprintf(a.out, "done; start it: %s\n", a.starter())
			return nil
		},
	}
	c.Flags().StringVar(&key, "key", "", keyFlag)
	c.Flags().StringVar(&user, "user", "", "restore only this `USER`, with services, mailbox and messages, while the cluster or ring runs")
	c.Flags().BoolVar(&oldCredentials, "old-credentials", false, "also bring back the passwords, SIMs and access that were replaced or revoked after the backup")
	c.Flags().BoolVar(&nodeOnly, "node-only", false, "restore only the configuration and certificates, to replace a lost machine in a running cluster")
	to.flags(c)
	f.flags(c)
	return c
}

func (a *app) clusterRecover() *cobra.Command {
	var to newAddresses
	var f consent
	c := &cobra.Command{
		Use: "recover", Short: "Recover with one controller after permanent loss of quorum", Args: exactly(),
		Annotations: runs(onNode),
		Long: "Continue with this controller alone after a majority of the controllers is permanently lost. This node\n" +
			"must be stopped, and the others must stay down. Every entry of its log counts as committed, even if it\n" +
			"was never acknowledged. If several controllers are left, run --dry-run on each and choose the one with\n" +
			"the highest term, then the highest index. A copy of the original log is kept.\n" +
			"In another subnet, the node takes its addresses from the configuration or from the flags.",
		Example:    "  bellwether cluster recover --dry-run -c n2.yaml\n  bellwether cluster recover -c n2.yaml",
		SuggestFor: []string{"rescue", "force", "quorum"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.shows(f); err != nil {
				return err
			}
			cfg, id, err := a.offline()
			if err == nil {
				cfg, err = to.in(cfg, nil)
			}
			if err != nil {
				return err
			}
			held, err := stopped(cfg)
			if err != nil {
				return err
			}
			defer held.Close()
			dir := filepath.Join(cfg.Node.DataDir, "raft")
			r, err := consensus.Survey(dir, cfg.Node.Name, id.ClusterID)
			if err != nil {
				return err
			}
			move, err := moveTo(cfg, r.State)
			if err != nil {
				return err
			}
			if !a.json {
				fmt.Fprintf(a.out, "Cluster      %s (%s)\nHas          term %d, index %d; %d subscriber%s\nPlan         node %s continues alone; its log is copied first\n",
					clean(id.ClusterName), clean(id.ClusterID), r.Term, r.Index, r.State.SubscriberCount(), ending(r.State.SubscriberCount()), cfg.Node.Name)
				if r.Out > 0 {
					fmt.Fprintf(a.out, "Lost         %d corrupt log entries\n", r.Out)
				}
				a.printRecoveryLoss(r.State, cfg.Node.Name)
				a.printMove(cfg, move)
			}
			if !f.dry {
				if err := a.agree(cmd.Context(), f); err != nil {
					return err
				}
				if move.Moved() {
					r, err = r.RecoverWith(dir, cfg.Node.Name, memberNames(move.Members), move.State)
				} else {
					r, err = consensus.Recover(dir, cfg.Node.Name, id.ClusterID)
				}
				if err != nil {
					return err
				}
				if err := cmp.Or(identity.SaveMembers(cfg.Node.DataDir, move.Members), to.save(cfg)); err != nil {
					return err
				}
			}
			if a.json {
				return a.print(struct {
					Term        uint64 `json:"term"`
					Index       uint64 `json:"index"`
					Subscribers int    `json:"subscribers"`
					Backup      string `json:"backup,omitempty"`   // empty: nothing was done
					LeftOut     int    `json:"left_out,omitempty"` // entries of the log that the disk has altered
				}{r.Term, r.Index, r.State.SubscriberCount(), r.Backup, r.Out})
			}
			if r.Backup != "" {
				fmt.Fprintf(a.out, "original log: %s\ndone; start it: %s\n", clean(r.Backup), a.starter())
			}
			return nil
		},
	}
	to.flags(c)
	f.flags(c)
	return c
}
