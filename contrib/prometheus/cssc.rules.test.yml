# Run by "make prometheus-check". Each case lists all alerts that fire.
rule_files: [cssc.rules.yml]
evaluation_interval: 30s

tests:
  - name: a switchover fires nothing
    interval: 30s
    input_series:
      - {series: 'up{job="cssc", cluster="shop", instance="n1"}', values: "1x40"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "2 2 0x38"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n2"}', values: "0 0 0 2x37"}
      - {series: 'cssc_master_ready{job="cssc", cluster="shop", instance="n2"}', values: "1 1 0 0 1x36"}
      - {series: 'cssc_service_down{job="cssc", cluster="shop", instance="n2"}', values: "0x40"}
      - {series: 'cssc_quorate{job="cssc", cluster="shop", instance="n2"}', values: "1x40"}
      - {series: 'cssc_transitions_total{job="cssc", cluster="shop", instance="n2"}', values: "0 0 0 1x37"}
      - {series: 'cssc_failover_expected{job="cssc", cluster="shop", instance="n2"}', values: "1x40"}
      - {series: 'cssc_failover_possible{job="cssc", cluster="shop", instance="n2"}', values: "1 1 0 0 1x36"}
      - {series: 'cssc_check_state{job="cssc", cluster="shop", instance="n2", check="web", state="failing"}', values: "0x40"}
      - {series: 'cssc_faults{job="cssc", cluster="shop", instance="n2", kind="unit"}', values: "0x40"}
    promql_expr_test:
      - expr: &firing count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 90s
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: a standby is lost, and only the master reports it
    interval: 30s
    input_series:
      - {series: 'up{job="cssc", cluster="shop", instance="n1"}', values: "1x40"}
      - {series: 'up{job="cssc", cluster="shop", instance="n3"}', values: "0x40"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "2x40"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n2"}', values: "0x40"}
      - {series: 'cssc_nodes{job="cssc", cluster="shop", instance="n1"}', values: "3x40"}
      - {series: 'cssc_nodes_alive{job="cssc", cluster="shop", instance="n1"}', values: "2x40"}
      - {series: 'cssc_failover_expected{job="cssc", cluster="shop", instance="n1"}', values: "1x40"}
      - {series: 'cssc_failover_possible{job="cssc", cluster="shop", instance="n1"}', values: "0x40"}
      - {series: 'cssc_nodes{job="cssc", cluster="shop", instance="n2"}', values: "3x40"}
      - {series: 'cssc_nodes_alive{job="cssc", cluster="shop", instance="n2"}', values: "2x40"}
      - {series: 'cssc_failover_expected{job="cssc", cluster="shop", instance="n2"}', values: "1x40"}
      - {series: 'cssc_failover_possible{job="cssc", cluster="shop", instance="n2"}', values: "0x40"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="node-silent", severity="warning"}', values: "1x40"}
    promql_expr_test:
      - expr: *firing
        eval_time: 90s
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CsscAgentDown", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscNodeMissing", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscNoFailover", cluster="shop"}', value: 1}
    alert_rule_test:
      - eval_time: 5m
        alertname: CsscNodeMissing
        exp_alerts:
          - exp_labels: {job: cssc, cluster: shop, instance: n1, severity: warning}
            exp_annotations: {summary: "Nodes that the master n1 misses: 1. Run: cssc nodes"}

  - name: one cluster has no quorum, another has a master
    interval: 30s
    input_series:
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "0x10"}
      - {series: 'cssc_quorate{job="cssc", cluster="shop", instance="n1"}', values: "0x10"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="no-quorum", severity="error"}', values: "1x10"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="mail", instance="m1"}', values: "2x10"}
      - {series: 'cssc_quorate{job="cssc", cluster="mail", instance="m1"}', values: "1x10"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="mail", instance="m2"}', values: "0x10"}
      - {series: 'cssc_quorate{job="cssc", cluster="mail", instance="m2"}', values: "0x10"}
    promql_expr_test:
      - expr: *firing
        eval_time: 0s
        exp_samples: []
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CsscNoMaster", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscNoQuorum", cluster="shop"}', value: 1}

  - name: no node answers
    interval: 30s
    input_series:
      - {series: 'up{job="cssc", cluster="shop", instance="n1"}', values: "0x10"}
      - {series: 'up{job="cssc", cluster="shop", instance="n2"}', values: "0x10"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="CsscClusterDown", cluster="shop"}', value: 1}

  - name: a check of the master fails and recovers
    interval: 30s
    input_series:
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "2x30"}
      - {series: 'cssc_master_ready{job="cssc", cluster="shop", instance="n1"}', values: "0x14 1x15"}
      - {series: 'cssc_service_down{job="cssc", cluster="shop", instance="n1"}', values: "1x14 0x15"}
      - {series: 'cssc_check_state{job="cssc", cluster="shop", instance="n1", check="web", state="failing"}', values: "1x14 0x15"}
      - {series: 'cssc_faults{job="cssc", cluster="shop", instance="n1", kind="check"}', values: "1x14 0x15"}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="CsscServiceDown", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscCheckFailing", cluster="shop"}', value: 1}
      - expr: *firing
        eval_time: 9m
        exp_samples: []
    alert_rule_test:
      - eval_time: 1m
        alertname: CsscCheckFailing
        exp_alerts:
          - exp_labels: {job: cssc, cluster: shop, instance: n1, check: web, state: failing, severity: warning}
            exp_annotations: {summary: "The check web fails on n1. Run there: cssc status"}

  - name: a promote does not end, and a standby has a failed unit
    interval: 30s
    input_series:
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "2x20"}
      - {series: 'cssc_master_ready{job="cssc", cluster="shop", instance="n1"}', values: "0x20"}
      - {series: 'cssc_service_down{job="cssc", cluster="shop", instance="n1"}', values: "0x20"}
      - {series: 'cssc_faults{job="cssc", cluster="shop", instance="n2", kind="unit"}', values: "1x20"}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="CsscMasterNotReady", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscNodeUnfit", cluster="shop"}', value: 1}

  - name: the master changes four times
    interval: 30s
    input_series:
      - {series: 'cssc_transitions_total{job="cssc", cluster="shop", instance="n1"}', values: "0x30 1 2 3x5 4x40"}
    promql_expr_test:
      - expr: *firing
        eval_time: 18m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CsscMasterFlapping", cluster="shop"}', value: 1}
      - expr: *firing
        eval_time: 35m
        exp_samples: []

  - name: a run is held, and an alert fails
    interval: 30s
    input_series:
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="held", severity="error"}', values: "1x30"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n2", kind="alert-failed", severity="warning"}', values: "1x30"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="CsscError", cluster="shop"}', value: 1}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CsscError", cluster="shop"}', value: 1}
          - {labels: '{alertname="CsscWarning", cluster="shop"}', value: 1}
    alert_rule_test:
      - eval_time: 1m
        alertname: CsscError
        exp_alerts:
          - exp_labels: {job: cssc, cluster: shop, instance: n1, kind: held, severity: critical}
            exp_annotations: {summary: "n1 reports the error held. Run there: cssc status"}

  - name: two masters are reported at once, and only once
    interval: 30s
    input_series:
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="two-masters", severity="warning"}', values: "1x30"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n2", kind="two-masters", severity="warning"}', values: "1x30"}
    promql_expr_test:
      - expr: *firing
        eval_time: 30s
        exp_samples:
          - {labels: '{alertname="CsscTwoMasters", cluster="shop"}', value: 1}
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="CsscTwoMasters", cluster="shop"}', value: 1}

  - name: the master of one group does not hide that others have none
    interval: 30s
    input_series:
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "0x30"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1", group="db"}', values: "2x30"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1", group="mail"}', values: "0x30"}
      - {series: 'cssc_quorate{job="cssc", cluster="shop", instance="n1"}', values: "0x30"}
      - {series: 'cssc_quorate{job="cssc", cluster="shop", instance="n1", group="db"}', values: "1x30"}
      - {series: 'cssc_group_running{job="cssc", cluster="shop", instance="n1", group="db"}', values: "1x30"}
      - {series: 'cssc_group_running{job="cssc", cluster="shop", instance="n1", group="mail"}', values: "0x30"}
    promql_expr_test:
      - expr: &byGroup count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CsscNoMaster"}', value: 1}
          - {labels: '{alertname="CsscNoQuorum"}', value: 1}
          - {labels: '{alertname="CsscNoMaster", group="mail"}', value: 1}
          - {labels: '{alertname="CsscGroupNotRunning", group="mail"}', value: 1}

  - name: the outage of a group and a missing node fire once each
    interval: 30s
    input_series:
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1"}', values: "2x30"}
      - {series: 'cssc_nodes{job="cssc", cluster="shop", instance="n1"}', values: "3x30"}
      - {series: 'cssc_nodes_alive{job="cssc", cluster="shop", instance="n1"}', values: "2x30"}
      - {series: 'cssc_lease_remaining_seconds{job="cssc", cluster="shop", instance="n1", group="db"}', values: "2x30"}
      - {series: 'cssc_nodes{job="cssc", cluster="shop", instance="n1", group="db"}', values: "3x30"}
      - {series: 'cssc_nodes_alive{job="cssc", cluster="shop", instance="n1", group="db"}', values: "2x30"}
      - {series: 'cssc_service_down{job="cssc", cluster="shop", instance="n1"}', values: "0x30"}
      - {series: 'cssc_service_down{job="cssc", cluster="shop", instance="n1", group="db"}', values: "1x30"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="group-failed", severity="error"}', values: "1x30"}
      - {series: 'cssc_diagnosis{job="cssc", cluster="shop", instance="n1", kind="group-degraded", severity="warning"}', values: "1x30"}
    promql_expr_test:
      - expr: *byGroup
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="CsscNodeMissing"}', value: 1}
          - {labels: '{alertname="CsscServiceDown", group="db"}', value: 1}
    alert_rule_test:
      - eval_time: 1m
        alertname: CsscServiceDown
        exp_alerts:
          - exp_labels: {job: cssc, cluster: shop, group: db, severity: critical}
            exp_annotations: {summary: "A service of the master has failed or was stopped, or its check fails. Run: cssc explain --group db"}
