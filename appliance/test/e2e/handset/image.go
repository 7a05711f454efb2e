package handset

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// modules are loaded in this order, each after its dependencies. One without a file is built in.
const modules = "virtio_pci virtio_net virtio_console sha512_generic ctr drbg crypto_null md5 sha1_generic cbc des_generic authenc echainiv xfrm_user esp4 esp6"

var (
	moduleDepends = regexp.MustCompile(`\x00depends=([\w,-]+)`)
	libraryPath   = regexp.MustCompile(`/\S+`)
)

// buildImage returns the files of the kernel and of an initramfs with the agent and the host's ip.
func buildImage(t testing.TB) (kernel, initramfs string) {
	t.Helper()
	tree, dir := filepath.Dir(output(t, "go", "env", "GOMOD")), t.TempDir()
	kernelDir := output(t, filepath.Join(tree, "packaging", "kernel.sh"))
	program := filepath.Join(dir, "init")
	output(t, "env", "CGO_ENABLED=0", "go", "build", "-ldflags=-s -w", "-o", program, "bellwether/appliance/test/e2e/handset/agent/guestinit")
	ip, err := exec.LookPath("ip")
	must(t, err)

	a := archive{modules: map[string]bool{}}
	a.addFile(t, "/init", program)
	a.addFile(t, "/ip", ip)
	for _, library := range libraryPath.FindAllString(output(t, "ldd", ip), -1) {
		a.addFile(t, library, library)
	}
	for name := range strings.FieldsSeq(modules) {
		a.addModule(t, kernelDir, name)
	}
	a.add("TRAILER!!!", 0, nil)
	initramfs = filepath.Join(dir, "initramfs")
	must(t, os.WriteFile(initramfs, a.Bytes(), 0o600))
	return filepath.Join(kernelDir, "vmlinuz"), initramfs
}

// archive is in the newc format of cpio(5).
type archive struct {
	bytes.Buffer
	modules map[string]bool
}

func (a *archive) add(name string, mode int, data []byte) {
	if dir := filepath.Dir(name); len(dir) > 1 {
		a.add(dir, unix.S_IFDIR|0o755, nil)
	}
	a.WriteString("070701")
	for _, field := range [13]int{1: mode, 4: 1, 6: len(data), 11: len(name) + 1} {
		a.Write(fmt.Appendf(nil, "%08x", field))
	}
	for _, part := range [][]byte{[]byte(name + "\x00"), data} {
		a.Write(part)
		a.Write(make([]byte, -a.Len()&3))
	}
}

func (a *archive) addFile(t testing.TB, name, source string) {
	data, err := os.ReadFile(source)
	must(t, err)
	a.add(name, unix.S_IFREG|0o755, data)
}

func (a *archive) addModule(t testing.TB, dir, name string) {
	data, err := os.ReadFile(filepath.Join(dir, name+".ko"))
	if a.modules[name] || errors.Is(err, fs.ErrNotExist) {
		return
	}
	must(t, err)
	if depends := moduleDepends.FindSubmatch(data); depends != nil {
		for other := range strings.SplitSeq(string(depends[1]), ",") {
			a.addModule(t, dir, other)
		}
	}
	a.modules[name] = true
	a.add(fmt.Sprintf("/%02d-%s.ko", len(a.modules), name), unix.S_IFREG|0o644, data)
}

func output(t testing.TB, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
