package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestCommandsTakeAndShowTheNameOfAPN(t *testing.T) {
	dir, _ := startPN(t, 1, p2p.Settings{CA: true})
	_, stop := joinPN(t, dir, 2, p2p.Settings{})
	ip := pnAddress(2).String()
	typeAt(t, dir,
		shellStep{"settings set dial.country DE", "DE", OK},
		shellStep{"pn set --name berlin", "Name berlin Site berlin Area code not set", OK},
		shellStep{"pn set " + ip + " --name Munich --site south --area-code 089 --emergency-caller-id +49895550499", "Name munich Site south Area code 89 Emergency caller id +49895550499", OK},
		shellStep{"pn set munich --emergency-caller-id=", "Area code 89 Emergency caller id not set", OK},
		shellStep{"pn set munich --json", `"address": "` + ip + `:17500"`, OK},
		shellStep{"pn set munich --name berlin", "has the name berlin; choose another", Failed},
		shellStep{"pn set munich --name 10.0.0.1", "cannot name a PN", Failed},
		shellStep{"pn set paris --name x", `no PN "paris"`, Failed},
		shellStep{"pn join --name no_name --address 127.0.0.1 " + strings.TrimSpace(run(t, Hooks{}, "", "pn", "token", "--dir", dir).out), "--name: ", Usage},
		shellStep{"pn list", "munich south up", OK},
		shellStep{"trunk add own --pn munich --server " + pnAddress(3).String(), "emergency calls of PN berlin", OK},
		shellStep{"trunk list", "own munich", OK},
		shellStep{"trunk list --json", `"pn_name": "munich"`, OK},
		shellStep{"trunk set own --pn " + pnAddress(1).String(), "own", OK},
		shellStep{"trunk list", "own berlin", OK},
		shellStep{"call list --worker munich", "", OK},
		shellStep{"user list --worker munich", "", OK},
		shellStep{"settings set dial.no_emergency_calls munich", ip + ":17500", OK},
		shellStep{"pn leave munich --dry-run", "munich hands over", OK},
		shellStep{"pn promote munich --dry-run", "munich is a super node already", Failed},
		shellStep{"pn ca add-holder munich", "munich holds the CA's key", OK},
		shellStep{"pn ca remove-holder munich", "munich is no holder", OK},
		shellStep{"pn remove munich --former --yes", "no other machine has a certificate for munich", Failed})
	stop()
	eventually.NoError(t, soak.HangTimeout, func() error {
		if r := run(t, Hooks{}, "", "status", "--dir", dir); !regexp.MustCompile(`(?s)by  PN berlin,.*munich +down`).MatchString(r.out) || !strings.Contains(r.out, "PN berlin reaches no other") {
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
	typeAt(t, dir, shellStep{"pn remove munich --yes", "munich is removed", OK})
}
