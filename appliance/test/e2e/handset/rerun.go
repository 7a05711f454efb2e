package handset

import (
	"errors"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// RunOtherTests runs the rest of the calling package's tests on the handset's kernel, without a
// network, with some of its modules and of the host's programs. TestMain must call GuestMain.
func RunOtherTests(t *testing.T, modules string, programs ...string) {
	kernelDir := output(t, filepath.Join(filepath.Dir(output(t, "go", "env", "GOMOD")), "packaging", "kernel.sh"))
	a, files := archive{modules: map[string]bool{}}, map[string]string{"/init": os.Args[0]}
	for _, name := range programs {
		path, err := exec.LookPath(name)
		must(t, err)
		files["/bin/"+name] = path
		for _, library := range libraryPath.FindAllString(output(t, "ldd", path), -1) {
			files[library] = library
		}
	}
	for name, source := range files {
		a.addFile(t, name, source)
	}
	for name := range strings.FieldsSeq(modules) {
		a.addModule(t, kernelDir, name)
	}
	a.add("TRAILER!!!", 0, nil)
	initramfs := filepath.Join(t.TempDir(), "initramfs")
	must(t, os.WriteFile(initramfs, a.Bytes(), 0o600))
	console := output(t, "qemu-system-x86_64", "-accel", "tcg", "-cpu", "qemu64,+rdrand", "-m", "512", "-nodefaults", "-no-user-config", "-no-reboot",
		"-display", "none", "-serial", "stdio", "-kernel", filepath.Join(kernelDir, "vmlinuz"), "-initrd", initramfs,
		"-append", kernelArgs+" PATH=/bin -- -test.v -test.failfast -test.timeout=8m -test.skip="+t.Name())
	if t.Log(console); !strings.Contains(console, "\nPASS") {
		t.Fail()
	}
}

// GuestMain runs the tests. As process 1 of RunOtherTests, it also sets up and ends the machine.
func GuestMain(m *testing.M) {
	if os.Getpid() != 1 || os.Args[0] != "/init" {
		os.Exit(m.Run())
	}
	var errs []error
	for dir, kind := range map[string]string{"/proc": "proc", "/dev": "devtmpfs", "/sys": "sysfs"} {
		errs = append(errs, os.MkdirAll(dir, 0o755), unix.Mount(kind, dir, kind, 0, ""))
	}
	modules, _ := filepath.Glob("/*.ko")
	for _, name := range modules {
		image, err := os.ReadFile(name)
		errs = append(errs, err, unix.InitModule(image, ""))
	}
	version, err := os.ReadFile("/proc/version")
	if err := errors.Join(append(errs, err)...); err != nil {
		log.Fatal(err)
	}
	log.Printf("%s", version)
	m.Run()
	_ = unix.IoctlSetInt(1, unix.TCSBRK, 1) // drains the console
	log.Fatal(unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART))
}
