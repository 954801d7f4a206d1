# forget_units stops the units that systemd still has after the removal of their files: generated targets, and
# the two services that are active without a process.
forget_units() {
	systemctl daemon-reload || true
	systemctl --quiet stop cssc-leave.service cssc-standalone.service 'cssc-*.target' 2>/dev/null || true
	systemctl --quiet reset-failed 'cssc-*' 2>/dev/null || true
}

# restore_starts does for the drop-in $1 what "cssc detach" does: it restores the links that "cssc attach" removed.
restore_starts() {
	sed -n 's/^AddedFile=//p' "$1" | while read -r path; do
		rm -f "$root$path"
		rmdir --ignore-fail-on-non-empty "$root${path%/*}" 2>/dev/null || true
	done
	sed -n 's/^RemovedLink=//p' "$1" | while read -r path target; do
		mkdir -p "$root${path%/*}"
		ln -s "$target" "$root$path" 2>/dev/null || true
	done
}

# forget_everything removes the files of the agent and of "cssc attach": keys, state, and drop-ins of other
# units.
forget_everything() {
	for file in "$root"/etc/systemd/system/*.d/50-cssc.conf; do
		if grep -qs '^# Made by cssc attach' "$file"; then
			folder=${file%/*}
			unit=${folder##*/}
			restore_starts "$file"
			rm -f "$file" "$root"/etc/systemd/system/cssc-*.target.wants/"${unit%.d}" "$root"/etc/systemd/system/cssc-*.target.requires/"${unit%.d}"
			rmdir --ignore-fail-on-non-empty "$folder"
		fi
	done
	for file in "$root"/etc/systemd/system/*.d/zz-cssc-member.conf; do
		if test -e "$file"; then
			rm -f "$file"
			rmdir --ignore-fail-on-non-empty "${file%/*}"
		fi
	done
	for folder in "$root"/etc/systemd/system/cssc-*.target.wants "$root"/etc/systemd/system/cssc-*.target.requires; do
		rmdir --ignore-fail-on-non-empty "$folder" 2>/dev/null || true
	done
	rm -rf "$root"/etc/cssc "$root"/var/lib/cssc "$root"/run/cssc
}
