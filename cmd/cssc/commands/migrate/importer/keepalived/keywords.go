package keepalived

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

// The blocks in which a keyword is valid.
const (
	inRoot = 1 << iota
	inGlobals
	inInstance
	inGroup
	inScript
	inProcess
)

// remark is the verdict on keywords that add nothing to the translation.
type remark struct {
	blocks   int
	keywords string
	kind     importer.Kind
	text     string
}

const (
	ownProcess = "concerns only keepalived's own processes"
	protocol   = "concerns only the VRRP protocol, which cssc does not use"
	announcing = "cssc announces addresses on its own schedule, see cssc-address(8)"
	firewall   = "cssc adds no firewall rules, so the addresses accept all packets"
	noBFD      = "cssc has no BFD; add a [[check]] with ping"
	noFiles    = "cssc tracks no files; add a [[check]] whose command reads the file, or use cssc lock for maintenance"
	onlyIfUsed = "has no effect by itself"
	noEvents   = "cssc has no such event; see [[hook]] and [[alert]] in cssc.toml(5)"
)

func sameRemarks() []remark {
	return []remark{
		{inRoot, `use_pid_dir instance child_wait_time linkbeat_use_polling linkbeat_interfaces
			namespace_with_ipsets`, importer.Same, ownProcess},
		{inInstance, "debug linkbeat_use_polling kernel_rx_buf_size thread_timer_expired timer_expired_backup", importer.Same, ownProcess},
		{inGlobals, `process_names process_name vrrp_process_name checker_process_name lvs_process_name bfd_process_name use_symlink_paths
			max_auto_priority min_auto_priority_delay dynamic_interfaces vrrp_priority vrrp_no_swap vrrp_rt_priority vrrp_cpu_affinity
			vrrp_rlimit_rttime vrrp_rlimit_rtime checker_priority checker_no_swap checker_rt_priority checker_cpu_affinity
			checker_rlimit_rttime checker_rlimit_rtime bfd_priority bfd_no_swap bfd_rt_priority bfd_cpu_affinity bfd_rlimit_rttime
			bfd_rlimit_rtime vrrp_netlink_cmd_rcv_bufs vrrp_netlink_cmd_rcv_bufs_force vrrp_netlink_monitor_rcv_bufs
			vrrp_netlink_monitor_rcv_bufs_force process_monitor_rcv_bufs process_monitor_rcv_bufs_force lvs_netlink_cmd_rcv_bufs
			lvs_netlink_cmd_rcv_bufs_force lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force vrrp_rx_bufs_policy
			vrrp_rx_bufs_multiplier random_seed reload_check_config reload_time_file reload_repeat reload_file include_check config_save_dir
			tmp_config_directory data_use_instance json_version iproute_usr_dir iproute_etc_dir state_dump_file stats_dump_file json_dump_file
			startup_script_timeout shutdown_script_timeout smtp_connect_timeout smtp_helo_name vmac_addr_prefix
			checker_log_all_failures rs_init_notifies no_checker_emails smtp_alert_checker`, importer.Same, ownProcess},
		{inGlobals, `vrrp_version vrrp_mcast_group4 vrrp_mcast_group6 vrrp_check_unicast_src vrrp_skip_check_adv_addr v3_checksum_as_v2
			vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert vrrp_down_timer_adverts disable_local_igmp log_unknown_vrids
			vrrp_owner_ignore_adverts`, importer.Same, protocol},
		{inInstance, `version native_ipv6 vmac_xmit_base check_unicast_src old_unicast_checksum mcast_dst_ip unicast_ttl v3_checksum_as_v2
			unicast_fault_no_peer skip_check_adv_addr lower_prio_no_advert higher_prio_send_advert owner_ignore_adverts down_timer_adverts
			no_virtual_ipaddress accept`, importer.Same, protocol},
		{inRoot, "track_file vrrp_track_file track_group", importer.Same, onlyIfUsed},
		{inGlobals, `snmp_socket snmp_vs_stats_update_interval snmp_rs_stats_update_interval dbus_service_name dbus_no_interface_name
			vrrp_notify_priority_changes fifo_write_vrrp_states_on_reload`, importer.Same, onlyIfUsed},
		{inInstance | inGroup, "notify_priority_changes", importer.Same, onlyIfUsed},
		{inInstance | inGroup, "notify_deleted", importer.Same, "runs only when a reload removes the instance"},
		{inInstance, "authentication auth_hmac", importer.Same, "the password is not copied; the cluster's key authenticates the nodes"},
	}
}

func differingRemarks() []remark {
	return []remark{
		{inGlobals, `vrrp_garp_master_delay vrrp_garp_master_repeat vrrp_garp_master_refresh vrrp_garp_master_refresh_repeat
			vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat vrrp_garp_interval vrrp_gna_interval vrrp_min_garp vrrp_garp_extra_if
			vrrp_vmac_garp_intvl`, importer.Usual, announcing},
		{inInstance, `garp_master_delay garp_master_refresh garp_master_repeat garp_master_refresh_repeat garp_lower_prio_delay
			garp_lower_prio_repeat garp_extra_if vmac_garp_intvl`, importer.Usual, announcing},
		{inRoot, "garp_group", importer.Usual, announcing},
		{inGlobals, `vrrp_strict vrrp_iptables vrrp_ipsets nftables nftables_priority nftables_ifindex
			nftables_counters`, importer.Differs, firewall},
		{inInstance, "strict_mode", importer.Differs, firewall},
		{inInstance, "promote_secondaries", importer.Differs, "not translated; to keep it, set the sysctl of that name"},
		{inInstance, "track_src_ip", importer.Differs, "a node that loses its own address loses contact with the cluster"},
		{inGlobals, "vrrp_startup_delay vrrp_delay_after_boot", importer.Differs, "cssc starts without this delay"},
		{inRoot, "interface_up_down_delays", importer.Differs, "cssc reacts to a link at once; see fall and rise of a [[check]] with link"},
		{inGlobals, "enable_script_security", importer.Usual, "cssc does not examine who may change a script"},
		{inGlobals, "umask set_supplementary_groups", importer.Differs, "scripts run with the groups of their user and systemd's umask"},
		{inGlobals, "no_email_faults", importer.Differs, "mail also reports faults; select the events of the [[alert]] to change that"},
		{inScript, "init_fail", importer.Differs, "a check is unknown until its first result"},
	}
}

func lostRemarks() []remark {
	return []remark{
		{inRoot, "bfd_instance", importer.Lost, noBFD},
		{inInstance | inGroup, "track_bfd", importer.Lost, noBFD},
		{inInstance | inGroup, "track_file", importer.Lost, noFiles},
		{inRoot, "static_ipaddress static_routes static_rules", importer.Lost, "move this to the network configuration of each node"},
		{inRoot, "net_namespace", importer.Lost, "cssc manages the addresses of the host's network namespace only"},
		{inInstance, "vrf", importer.Lost, "the nodes must reach each other outside of the VRF"},
		{inInstance, "use_ipvlan", importer.Lost, "cssc creates no ipvlan; the addresses are on the interface itself"},
		{inInstance, "no_accept", importer.Lost, firewall + "; add the rule to your firewall"},
		{inGlobals, "startup_script shutdown_script", importer.Lost, "run it from a unit: cssc service add UNIT --role all"},
		{inGlobals, `notify_fifo notify_fifo_script vrrp_notify_fifo
			vrrp_notify_fifo_script`, importer.Lost, "cssc writes to no FIFO; use a [[hook]], or read cssc events"},
		{inInstance | inGroup, "notify_master_rx_lower_pri", importer.Lost, noEvents},
		{inGlobals, `enable_traps enable_snmp_vrrp enable_snmp_keepalived enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3
			enable_snmp_checker`, importer.Lost, "cssc has no SNMP; see cssc-metrics(7)"},
		{inGlobals, "enable_dbus", importer.Lost, "cssc has another interface: org.cssc.Agent1(5)"},
	}
}

// remarkOn returns nil for a keyword that has no remark in this block.
func remarkOn(block int, keyword string) *remark {
	for _, r := range slices.Concat(sameRemarks(), differingRemarks(), lostRemarks()) {
		if r.blocks&block != 0 && strings.Contains(r.keywords, keyword) && slices.Contains(strings.Fields(r.keywords), keyword) {
			return &r
		}
	}

	return nil
}
