package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"
)

// vmRun is one process of QEMU.
type vmRun struct {
	process *os.Process
	// alive is canceled by the goroutine that waits for the process.
	alive context.Context //nolint:containedctx // the lifetime of the process
}

// IsOn reports whether the machine has power. A machine that has powered itself off stays off.
func (v *VM) IsOn() bool {
	run := v.current()

	return run != nil && run.alive.Err() == nil
}

func (v *VM) current() *vmRun {
	v.mutex.Lock()
	defer v.mutex.Unlock()

	return v.run
}

// Kill cuts the power, if the machine has any. That loses its page cache, and the cache of a [DataDisk].
func (v *VM) Kill() {
	if run := v.current(); run != nil {
		_ = run.process.Kill() // fails if it has ended
		<-run.alive.Done()
	}
}

// PowerOn starts a machine that is off, with the disks of its last boot. It does not wait for the boot.
func (v *VM) PowerOn(t TB) {
	t.Helper()
	if err := v.Start(context.Background()); err != nil {
		t.Fatalf("power virtual machine %s on: %v", v.node.Name, err)
	}
}

// Start is PowerOn without a test.
func (v *VM) Start(ctx context.Context) error {
	if v.IsOn() {
		return errors.New("it is running already")
	}
	group, err := os.Open(v.node.group)
	if err != nil {
		return err
	}
	defer func() { _ = group.Close() }()
	process := v.node.lab.Command(context.WithoutCancel(ctx), v.commandLine()...)
	process.Stdout, process.Stderr = &consoleLog{path: v.file("console"), name: v.node.Name}, &v.output
	process.SysProcAttr = &syscall.SysProcAttr{Setsid: true, UseCgroupFD: true, CgroupFD: int(group.Fd())}
	if err = process.Start(); err != nil {
		return err
	}
	alive, end := context.WithCancel(context.WithoutCancel(ctx))
	run := &vmRun{process: process.Process, alive: alive}
	go func() {
		defer end()
		_ = process.Wait()
		for _, device := range v.devices {
			if device.disk != nil {
				device.disk.losePower()
			}
		}
	}()
	v.mutex.Lock()
	v.run = run
	v.mutex.Unlock()
	if err = Await(ctx, time.Minute, func() error { return v.control("query-status") }); err != nil {
		return fmt.Errorf("QEMU (package qemu-system-x86) does not answer: %w", err)
	}
	events, err := new(net.Dialer).DialContext(ctx, "unix", v.file("events"))
	if err == nil {
		go v.recordResets(events)
	}

	return err
}

func (v *VM) commandLine() []string {
	address := net.ParseIP(v.node.Address)
	options := append(accelerator(), "-m", "512", "-nodefaults", "-display", "none",
		"-kernel", filepath.Join(v.kernelRoot, "vmlinuz"), "-append", vmKernelOptions,
		"-drive", "file="+v.file("disk")+",format=raw,if=none,id=root,cache=unsafe", "-device", "nvme,drive=root,serial=root",
		"-chardev", "file,id=console,append=on,path=/dev/stdout", "-serial", "chardev:console",
		"-qmp", "unix:"+v.file("qmp")+",server=on,wait=off", "-qmp", "unix:"+v.file("events")+",server=on,wait=off")
	for _, network := range v.node.networks() {
		options = append(options, "-netdev", fmt.Sprintf("tap,id=net%d,script=no,downscript=no,ifname=%s", network, v.node.port(network)),
			"-device", fmt.Sprintf("virtio-net-pci,netdev=net%d,romfile=,mac=52:54:00:00:%02[1]x:%02[2]x", network, address[len(address)-1]))
	}
	for _, device := range v.devices {
		options = append(options, device.options...)
	}

	return append([]string{"qemu-system-x86_64"}, options...)
}

// accelerator selects KVM if the CPU supports virtualization, and otherwise emulation. /dev/kvm alone is not enough: with the
// module kvm_pvm it opens, but runs only kernels that were built for it.
func accelerator() []string {
	cpu, _ := os.ReadFile("/proc/cpuinfo")
	if regexp.MustCompile(`(?m)^flags\s*:.* (vmx|svm)\b`).Match(cpu) {
		if device, err := os.OpenFile("/dev/kvm", os.O_RDWR, 0); err == nil && device.Close() == nil {
			return []string{"-accel", "kvm", "-accel", "tcg", "-cpu", "max"}
		}
	}

	return []string{"-accel", "tcg", "-cpu", "qemu64,+rdrand"}
}

// WatchdogResets returns the times at which the [Watchdog] has reset the machine.
func (v *VM) WatchdogResets() []time.Time {
	v.mutex.Lock()
	defer v.mutex.Unlock()

	return slices.Clone(v.resets)
}

// recordResets reads the events of QEMU until it ends.
func (v *VM) recordResets(events net.Conn) {
	defer func() { _ = events.Close() }()
	_, err := fmt.Fprint(events, `{"execute": "qmp_capabilities"}`)
	for messages := json.NewDecoder(events); err == nil; {
		var message struct {
			Event     string
			Timestamp struct{ Seconds, Microseconds int64 }
		}
		if err = messages.Decode(&message); message.Event == "WATCHDOG" {
			at := time.Unix(message.Timestamp.Seconds, 0).Add(time.Duration(message.Timestamp.Microseconds) * time.Microsecond)
			v.mutex.Lock()
			v.resets = append(v.resets, at)
			v.mutex.Unlock()
		}
	}
}
