package resource

import (
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
)

// place is where storage lies. For several disks, the highest value counts.
type place int

const (
	onDRBD place = iota // or no storage at all
	unseen              // it may appear only on the master
	elsewhere
)

// placeOf judges the devices among the parameters of a resource, and the disks of its libvirt domain.
func (b blockDevices) placeOf(ctx context.Context, r config.Resource) place {
	done := make(chan place, 1)
	go func() { // a file on a lost server blocks its reader
		found := onDRBD
		for _, value := range r.Parameters {
			if strings.HasPrefix(value, "/dev/") {
				found = max(found, b.placeOfDevice(value))
			}
		}
		if path := r.Parameters["config"]; path != "" && r.Kind() == "VirtualDomain" {
			found = max(found, b.placeOfDomain(path))
		}
		done <- found
	}()
	select {
	case <-ctx.Done():
		return unseen
	case found := <-done:
		return found
	}
}

func (b blockDevices) placeOfDevice(path string) place {
	switch names := b.at(path); {
	case strings.HasPrefix(path, drbdPrefix), b.areOnDRBD(names), len(names) > 0 && len(b.glob(names[0])) == 0: // the last is no disk
		return onDRBD
	case len(names) == 0:
		return unseen
	default:
		return elsewhere
	}
}

func (b blockDevices) placeOfFile(path string) place {
	var stat unix.Stat_t
	if unix.Stat(string(b)+path, &stat) != nil {
		return unseen
	}
	device, err := os.Readlink(fmt.Sprintf("%s/sys/dev/block/%d:%d", b, unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	if err != nil || !b.areOnDRBD([]string{filepath.Base(device)}) {
		return elsewhere
	}

	return onDRBD
}

func (b blockDevices) placeOfDomain(path string) (found place) {
	var domain struct {
		Disks []struct {
			Device   string    `xml:"device,attr"`
			ReadOnly *struct{} `xml:"readonly"`
			Source   struct {
				Device string `xml:"dev,attr"`
				File   string `xml:"file,attr"`
			} `xml:"source"`
		} `xml:"devices>disk"`
	}
	if text, err := os.ReadFile(string(b) + path); err != nil || xml.Unmarshal(text, &domain) != nil {
		return unseen
	}
	for _, disk := range domain.Disks {
		switch {
		case disk.ReadOnly != nil, disk.Device == "cdrom", disk.Device == "floppy":
		case disk.Source.Device != "":
			found = max(found, b.placeOfDevice(disk.Source.Device))
		case disk.Source.File != "":
			found = max(found, b.placeOfFile(disk.Source.File))
		default: // a server, or a pool that only libvirt can resolve
			found = elsewhere
		}
	}

	return found
}
