package units

import "context"

// FailedReload returns the first of the units whose last reload has failed, or "". systemd forgets that at the next start or reload.
func (d *Driver) FailedReload(ctx context.Context, units []string) string {
	s, err := d.link.session(ctx)
	if err != nil {
		return ""
	}
	for _, unit := range units {
		if _, isKnown := d.reloaded.LoadOrStore(unit, true); isKnown || !isService(unit) {
			continue
		}
		found, err := s.unitProperties(ctx, unit, "Service.ReloadResult")
		if value[string](found, "ReloadResult") == "success" {
			continue
		}
		d.reloaded.Delete(unit) // also after an error, so that the next call tries again
		if err == nil {
			return unit
		}
	}

	return ""
}
