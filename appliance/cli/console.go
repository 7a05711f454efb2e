package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/sshkey"
	"bellwether/controller/api"
)

// consoleAccess is what bellwether console shows.
type consoleAccess struct {
	Listen  string          `json:"listen"`   // empty: nothing listens
	HostKey string          `json:"host_key"` // empty: there is none yet
	Keys    string          `json:"authorized_keys"`
	People  []consolePerson `json:"people"`
	Faults  []string        `json:"faults"` // why somebody, or everybody, is not let in
}

type consolePerson struct {
	Name string   `json:"name"`
	Role api.Role `json:"role"`
	Key  string   `json:"key"`
}

func (a *app) console() *cobra.Command {
	return &cobra.Command{
		Use: "console", Short: "Show the SSH console's users and host key", Args: exactly(),
		Annotations: runs(onNode),
		Long: "Show the address of this node's SSH console, the fingerprint of its host key, which ssh shows at the first\n" +
			"login, and the authorized users with their roles. It reads local files; the node need not be running.",
		SuggestFor: []string{"ssh"},
		RunE: func(*cobra.Command, []string) error {
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			s, err := accessOf(cfg)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(s)
			}
			return a.printConsole(s)
		},
	}
}

func accessOf(cfg *config.Config) (consoleAccess, error) {
	s := consoleAccess{Keys: cfg.Console.AuthorizedKeys, People: []consolePerson{}, Faults: []string{}}
	if cfg.Console.Listen.IsValid() {
		s.Listen = cfg.Console.Listen.String()
	}
	var err error
	if s.HostKey, err = sshkey.HostFingerprint(cfg.Node.DataDir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	// The node reads the file as the user that its directory belongs to.
	owner := os.Geteuid()
	if info, err := os.Stat(cfg.Node.DataDir); err == nil {
		owner = int(info.Sys().(*syscall.Stat_t).Uid)
	}
	people, err := sshkey.Read(cfg.Console.AuthorizedKeys, owner)
	if err != nil {
		s.Faults = append(s.Faults, err.Error())
	}
	for _, f := range people.Faults {
		s.Faults = append(s.Faults, f.Error())
	}
	for _, p := range people.All {
		if p.Fault != nil {
			s.Faults = append(s.Faults, p.Fault.Error())
			continue
		}
		s.People = append(s.People, consolePerson{Name: p.Name, Role: p.Role, Key: ssh.FingerprintSHA256(p.Key)})
	}
	return s, nil
}

func (a *app) printConsole(s consoleAccess) error {
	listen, key := s.Listen, s.HostKey
	if listen == "" {
		listen = "disabled; set console.listen in the configuration, then restart the node"
	}
	if key == "" {
		key = "none yet; it is generated when the console first starts"
	}
	fmt.Fprintf(a.out, "Listens at  %s\nHost key    %s\nPeople      %s\n", listen, key, clean(s.Keys))
	if len(s.People) > 0 {
		fmt.Fprintln(a.out)
		t := a.table(a.out, "NAME", "ROLE", "KEY")
		for _, p := range s.People {
			t.add(p.Name, p.Role, p.Key)
		}
		if err := t.end(); err != nil {
			return err
		}
	}
	for _, f := range s.Faults {
		fmt.Fprintln(a.err, "bellwether: "+clean(f))
	}
	return nil
}
