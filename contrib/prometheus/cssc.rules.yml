# Alerting rules for the metrics of cssc-metrics(7). Scrape every node in a job named cssc. With several clusters, give the
# targets of each the label "cluster". The alerts of a [[group]] have the label "group", so give the targets none of that name.
groups:
  - name: cssc
    rules:
      - alert: CsscAgentDown
        expr: up{job="cssc"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} does not answer. Run there: systemctl status cssc-agent"

      - alert: CsscClusterDown
        expr: max by (job, cluster) (up{job="cssc"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of the cluster answers.

      - alert: CsscGroupNotRunning
        expr: cssc_group_running == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The group {{ $labels.group }} does not run on {{ $labels.instance }}. Run there: cssc status"

      - alert: CsscNoMaster
        expr: max by (job, cluster, group) (cssc_lease_remaining_seconds) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node that answers is master. Run: cssc explain{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscServiceDown
        expr: max by (job, cluster, group) (cssc_service_down) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A service of the master has failed or was stopped, or its check fails. Run: cssc explain{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscMasterNotReady
        expr: cssc_master_ready == 0 and cssc_lease_remaining_seconds > 0 and cssc_service_down == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The services of the master {{ $labels.instance }} are not ready. Run there: cssc status{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscNoQuorum
        expr: max by (job, cluster, group) (cssc_quorate) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node reaches a majority of the voters. Run: cssc doctor{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscNodeMissing
        expr: (cssc_nodes{group=""} - cssc_nodes_alive) > 0 and cssc_lease_remaining_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes that the master {{ $labels.instance }} misses: {{ $value }}. Run: cssc nodes"

      - alert: CsscNoFailover
        expr: cssc_failover_possible < cssc_failover_expected and cssc_lease_remaining_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No healthy node would take over from the master {{ $labels.instance }}. Run: cssc explain{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscCheckFailing
        expr: cssc_check_state{state="failing"} == 1 unless ignoring (state) cssc_check_failure_expected == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The check {{ $labels.check }} fails on {{ $labels.instance }}. Run there: cssc status{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscNodeUnfit
        expr: cssc_faults{kind!="check"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a fault of the kind {{ $labels.kind }}. Run there: cssc status{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscMasterFlapping
        expr: max by (job, cluster, group) (increase(cssc_transitions_total[15m])) > 3.5
        labels: {severity: warning}
        annotations:
          summary: "The master has changed more than three times in 15 minutes. Run: cssc events{{ with $labels.group }} --group {{ . }}{{ end }}"

      # Only with two_node = "available". The problem begins when one master has given up, and lasts for an hour.
      - alert: CsscTwoMasters
        expr: max by (job, cluster, group) (cssc_diagnosis{kind="two-masters"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "Both nodes were master while the network separated them. Run: cssc log{{ with $labels.group }} --group {{ . }}{{ end }}"

      # The kinds that are left out have their own rules above, or sum up the series of a group.
      - alert: CsscError
        expr: cssc_diagnosis{severity="error", kind!~"no-master|no-quorum|service-down|group-failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports the error {{ $labels.kind }}. Run there: cssc status{{ with $labels.group }} --group {{ . }}{{ end }}"

      - alert: CsscWarning
        expr: cssc_diagnosis{severity="warning", kind!~"node-silent|node-unfit|no-failover|two-masters|group-degraded"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports the warning {{ $labels.kind }}. Run there: cssc status{{ with $labels.group }} --group {{ . }}{{ end }}"
