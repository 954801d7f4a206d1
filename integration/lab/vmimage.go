package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// vmShellPort is the port on which a virtual machine runs commands. The lab's network has no uplink.
const vmShellPort = "2222"

// prepareKernel returns a root file system of the suite with a kernel and its modules.
func prepareKernel(ctx context.Context, suite string) (string, error) {
	base, err := Prepare(ctx, suite, Bare)
	if err != nil {
		return "", err
	}

	return cached(ctx, filepath.Base(base)+"-with-kernel", func(into string) error {
		if err := command(ctx, "cp", "-a", base, into); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(into, "usr/sbin/policy-rc.d"), []byte("#!/bin/sh\nexit 101\n"), 0o755); err != nil {
			return err
		}

		// The kernel boots without an initramfs, but its package depends on a generator. This one is the fastest.
		packages := []string{"e2fsprogs", "kmod", "socat", "tiny-initramfs", "udev", "linux-image-cloud-amd64"}
		if err := installPackages(ctx, into, packages); err != nil {
			return err
		}

		// udev is only there for the units and links of disks.
		return command(ctx, "chroot", into, "sh", "-ec", "cd /usr/lib/udev; rm -rf hwdb* ../systemd/network ../tmpfiles.d/static-nodes*; "+
			"find rules.d -type f ! -name 60-persistent-storage.rules ! -name 60-block.rules ! -name 99-systemd.rules -delete")
	})
}

// NoSandbox is a drop-in that spares an emulated machine the mounts and the compilation of filters when a unit starts.
const NoSandbox = "[Service]\nSystemCallFilter=\nSystemCallArchitectures=\nRestrictAddressFamilies=\nRestrictNamespaces=no\n" +
	"RestrictRealtime=no\nRestrictSUIDSGID=no\nLockPersonality=no\nMemoryDenyWriteExecute=no\nIPAddressDeny=\nDeviceAllow=\n" +
	"ReadWritePaths=\nPrivateTmp=no\nPrivateDevices=no\nPrivateMounts=no\nPrivateNetwork=no\nProtectSystem=no\nProtectHome=no\n" +
	"ProtectProc=default\nProtectClock=no\nProtectHostname=no\nProtectKernelTunables=no\nProtectKernelModules=no\n" +
	"ProtectKernelLogs=no\nProtectControlGroups=no\n"

// idleUnits do nothing that a test needs.
const idleUnits = "getty.target modprobe@.service systemd-hwdb-update.service dev-mqueue.mount sys-kernel-debug.mount " +
	"sys-kernel-tracing.mount sys-kernel-config.mount sys-fs-fuse-connections.mount proc-sys-fs-binfmt_misc.automount " +
	"kmod-static-nodes.service systemd-random-seed.service systemd-sysusers.service systemd-sysctl.service systemd-binfmt.service " +
	"systemd-modules-load.service systemd-tmpfiles-setup-dev.service systemd-tmpfiles-setup-dev-early.service " +
	"systemd-update-utmp.service systemd-update-utmp-runlevel.service systemd-user-sessions.service systemd-firstboot.service " +
	"systemd-repart.service systemd-machine-id-commit.service systemd-tmpfiles-clean.timer systemd-initctl.socket " +
	"systemd-journald-audit.socket systemd-ask-password-console.path systemd-ask-password-wall.path systemd-pcrphase.service " +
	"systemd-pcrphase-sysinit.service cryptsetup.target integritysetup.target veritysetup.target"

// configureGuest adds the drivers, the network devices and the shell, and masks what only slows an emulated boot.
func (v *VM) configureGuest(t TB) {
	t.Helper()
	const units = "/etc/systemd/system/"
	n := v.node
	modules := []string{"virtio_pci", "virtio_net"}
	udev := "systemd-udevd.service systemd-udev-trigger.service systemd-udevd-control.socket systemd-udevd-kernel.socket"
	for _, device := range v.devices {
		if modules = append(modules, device.modules...); device.needsUdev {
			udev = ""
		}
	}
	links := "link set eth0 name host0\naddress add " + n.Address + n.network + " dev host0\nlink set host0 up\n"
	if n.SecondAddress != "" {
		links += fmt.Sprintf("link set eth1 name %s\naddress add %s/24 dev %[1]s\nlink set %[1]s up\n", Second.Interface(), n.SecondAddress)
	}
	for path, text := range map[string]string{
		"/etc/lab-links": links,
		units + "lab-network.service": "[Unit]\nDefaultDependencies=no\n" +
			"Before=network-pre.target sysinit.target cssc-guard.service systemd-udevd.service systemd-udev-trigger.service\n" +
			"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sh -ec 'modprobe -a " + strings.Join(modules, " ") +
			"; echo 7 >/proc/sys/kernel/printk; exec ip -batch /etc/lab-links'\n",
		units + "lab-network.service.d/second.conf":       "",
		units + "systemd-udev-trigger.service.d/lab.conf": "[Service]\nExecStart=\nExecStart=udevadm trigger --action=add --sysname-match=vd*\n",
		units + "systemd-.service.d/lab.conf":             NoSandbox + "WatchdogSec=0\nTimeoutStartSec=infinity\n",
		units + "lab-shell.service": "[Service]\nOOMScoreAdjust=-1000\n" +
			"ExecStart=socat TCP-LISTEN:" + vmShellPort + ",fork,reuseaddr EXEC:sh,stderr,nofork\n[Install]\nWantedBy=multi-user.target\n",
		"/etc/systemd/journald.conf.d/lab.conf": "[Journal]\nForwardToConsole=yes\nReadKMsg=no\nAudit=no\nCompress=no\n",
	} {
		n.WriteFile(t, path, text)
	}
	err := Enable(n, "lab-shell.service")
	if err == nil {
		err = command(context.Background(), "chroot", n.Root(), "sh", "-ec", "systemctl --quiet mask "+idleUnits+" "+udev+
			"; systemctl --quiet set-default multi-user.target; rm /usr/lib/systemd/system-generators/systemd-*"+
			"; cd /usr/lib/tmpfiles.d; rm -f systemd*.conf x11.conf legacy.conf home.conf provision.conf journal-nocow.conf")
	}
	if err != nil {
		t.Fatalf("configure virtual machine %s: %v", n.Name, err)
	}
}

// makeDisk writes the node's files, over those of the kernel's root file system, to the disk image.
func (v *VM) makeDisk(ctx context.Context) error {
	merged := v.file("root")
	if err := os.Mkdir(merged, 0o755); err != nil {
		return err
	}
	// With the node's upper directory, unlike its root, the files that it has removed stay removed.
	layers := "lowerdir=" + filepath.Join(v.node.folder, "upper") + ":" + v.node.Root() + ":" + v.kernelRoot
	if err := syscall.Mount("overlay", merged, "overlay", syscall.MS_RDONLY, layers); err != nil {
		return fmt.Errorf("mount overlay on %s: %w", merged, err)
	}

	return errors.Join(command(ctx, "mke2fs", "-q", "-t", "ext4", "-d", merged, v.file("disk"), "2G"), syscall.Unmount(merged, 0))
}
