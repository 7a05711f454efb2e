# Unit tests of the alert rules, for promtool test rules. Each has series that fire
# the alert and similar ones that must not.
rule_files: [../../../../packaging/monitoring/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="bellwether",instance="a"}', values: 0x30}
      - {series: 'up{job="bellwether",instance="b"}', values: 1x30}
      - {series: 'up{job="other",instance="c"}', values: 0x30}
    alert_rule_test:
      - {alertname: BellwetherScrapeFailing, eval_time: 0m}
      - alertname: BellwetherScrapeFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Prometheus cannot scrape a."
              remedy: "Check that the node runs, and that metrics.listen and the firewall admit Prometheus."

  - interval: 1m
    input_series:
      - {series: 'up{job="bellwether",instance="a"}', values: 0x30}
      - {series: 'up{job="bellwether",instance="b"}', values: 0x30}
      - {series: 'up{job="bellwether-2",instance="c"}', values: 0x30}
      - {series: 'up{job="bellwether-2",instance="d"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherClusterUnreachable, eval_time: 0m}
      - alertname: BellwetherClusterUnreachable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: critical}
            exp_annotations:
              summary: "No node of bellwether can be scraped."
              remedy: "Check the network, then run 'bellwether check' on each node."

  - interval: 1m
    input_series:
      - {series: 'bellwether_quorum{job="bellwether",instance="a"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n1"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n2"}', values: 0x30}
      - {series: 'bellwether_quorum{job="bellwether",instance="b"}', values: 0x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="b",node="n1"}', values: 0x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="b",node="n2"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherNodeDown, eval_time: 0m}
      - alertname: BellwetherNodeDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {node: n2, job: bellwether, severity: critical}
            exp_annotations:
              summary: "Node n2 is down."
              remedy: "Start the node or restore connectivity, then check its log."

  # In a ring, a PN that is cut off does not judge the others.
  - interval: 1m
    input_series:
      - {series: 'bellwether_ring_cut_off{job="bellwether",instance="a"}', values: 0x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="192.0.2.2:7500"}', values: 0x30}
      - {series: 'bellwether_ring_cut_off{job="bellwether",instance="b"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="b",node="192.0.2.1:7500"}', values: 0x30}
    alert_rule_test:
      - alertname: BellwetherNodeDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {node: "192.0.2.2:7500", job: bellwether, severity: critical}
            exp_annotations:
              summary: "Node 192.0.2.2:7500 is down."
              remedy: "Start the node or restore connectivity, then check its log."

  - interval: 1m
    input_series:
      - {series: 'bellwether_quorum{job="bellwether",instance="a"}', values: 0x30}
      - {series: 'bellwether_quorum{job="bellwether-2",instance="c"}', values: 0x30}
      - {series: 'bellwether_quorum{job="bellwether-2",instance="d"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherNoQuorum, eval_time: 0m}
      - alertname: BellwetherNoQuorum
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: critical}
            exp_annotations:
              summary: "bellwether has no quorum: no failover and no new assignment is possible."
              remedy: "Start the controllers that are down or restore connectivity. If they are lost, see 'bellwether cluster recover --help'."

  - interval: 1m
    input_series:
      - {series: 'bellwether_group_served{job="bellwether",instance="a",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_served{job="bellwether",instance="b",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_served{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x30}
      - {series: 'bellwether_group_served{job="bellwether",instance="b",worker="s2",kind="s-cscf"}', values: 0x30}
    alert_rule_test:
      - {alertname: BellwetherGroupWithoutService, eval_time: 0m}
      - alertname: BellwetherGroupWithoutService
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: s1, kind: s-cscf, job: bellwether, severity: critical}
            exp_annotations:
              summary: "The group of s1 has no active worker."
              remedy: "Start the node of the worker or of its standby; 'bellwether alarm list' gives the cause."

  - interval: 1m
    input_series:
      - {series: 'bellwether_takeovers_total{job="bellwether",instance="a",reason="silent"}', values: 0x15 1x15}
      - {series: 'bellwether_takeovers_total{job="bellwether-2",instance="c",reason="planned"}', values: 0+1x30}
    alert_rule_test:
      - {alertname: BellwetherFailover, eval_time: 0m}
      - alertname: BellwetherFailover
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: warning}
            exp_annotations:
              summary: "bellwether had an unplanned failover in the last 10 minutes."
              remedy: "Find the worker with 'bellwether audit', then check the log of its node."

  - interval: 1m
    input_series:
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n1"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n2"}', values: 1x30}
      - {series: 'bellwether_group_standby{job="bellwether-2",instance="c",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_node_up{job="bellwether-2",instance="c",node="n1"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherNoStandby, eval_time: 0m}
      - alertname: BellwetherNoStandby
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: s1, kind: s-cscf, job: bellwether, severity: warning}
            exp_annotations:
              summary: "The group of s1 has no standby."
              remedy: "Add a worker of the same kind on another node with 'bellwether worker add', or resume a drained one."

  - interval: 1m
    input_series:
      - {series: 'bellwether_group_synced{job="bellwether",instance="a",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s1",kind="s-cscf"}', values: 1x30}
      - {series: 'bellwether_group_synced{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 0x30}
    alert_rule_test:
      - {alertname: BellwetherStandbyOutOfSync, eval_time: 0m}
      - alertname: BellwetherStandbyOutOfSync
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: s1, kind: s-cscf, job: bellwether, severity: critical}
            exp_annotations:
              summary: "The standby for the group of s1 is down or out of sync."
              remedy: "Look at 'bellwether worker list'. Unless a resync is running, check the standby's node, its disk and the network."

  - interval: 1m
    input_series:
      - {series: 'bellwether_group_at_home{job="bellwether",instance="a",worker="s1",kind="s-cscf"}', values: 0x30}
      - {series: 'bellwether_group_at_home{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherNotGivenBack, eval_time: 0m}
      - alertname: BellwetherNotGivenBack
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: s1, kind: s-cscf, job: bellwether, severity: warning}
            exp_annotations:
              summary: "The group of s1 is still failed over."
              remedy: "When the worker is up and in sync, run 'bellwether worker giveback s1'."

  - interval: 1m
    input_series:
      - {series: 'bellwether_request_failures_total{job="bellwether",instance="a"}', values: 0+60x30}
      - {series: 'bellwether_request_failures_total{job="bellwether",instance="b"}', values: 0+60x30}
      - {series: 'bellwether_responses_total{job="bellwether",instance="a",node="n1",class="2xx"}', values: 0+540x30}
      - {series: 'bellwether_responses_total{job="bellwether",instance="a",node="n1",class="5xx"}', values: 0+60x30}
      - {series: 'bellwether_responses_total{job="bellwether",instance="b",node="n1",class="2xx"}', values: 0+540x30}
      - {series: 'bellwether_responses_total{job="bellwether",instance="b",node="n1",class="5xx"}', values: 0+60x30}
      - {series: 'bellwether_request_failures_total{job="bellwether-2",instance="c"}', values: 0+1x30}
      - {series: 'bellwether_responses_total{job="bellwether-2",instance="c",node="n1",class="5xx"}', values: 0+1x30}
    alert_rule_test:
      - {alertname: BellwetherHighFailureRatio, eval_time: 0m}
      - alertname: BellwetherHighFailureRatio
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: critical}
            exp_annotations:
              summary: "10% of the requests from phones fail with 408 or 5xx."
              remedy: "Find failed calls with 'bellwether cdr list' and their cause with 'bellwether call trace'."

  - interval: 1m
    input_series:
      - {series: 'bellwether_call_setup_seconds_bucket{job="bellwether",instance="a",node="n1",le="2.5"}', values: 0x30}
      - {series: 'bellwether_call_setup_seconds_bucket{job="bellwether",instance="a",node="n1",le="5"}', values: 0+60x30}
      - {series: 'bellwether_call_setup_seconds_bucket{job="bellwether",instance="a",node="n1",le="+Inf"}', values: 0+60x30}
      - {series: 'bellwether_call_setup_seconds_bucket{job="bellwether-2",instance="c",node="n1",le="0.01"}', values: 0+60x30}
      - {series: 'bellwether_call_setup_seconds_bucket{job="bellwether-2",instance="c",node="n1",le="+Inf"}', values: 0+60x30}
    alert_rule_test:
      - {alertname: BellwetherSlowCallSetup, eval_time: 0m}
      - alertname: BellwetherSlowCallSetup
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: warning}
            exp_annotations:
              summary: "The median call setup time is 3.75s."
              remedy: "Check the queue delay and the CPU of the nodes; 'bellwether call trace' shows which hop is slow."

  - interval: 1m
    input_series:
      - {series: 'bellwether_router_refused_total{job="bellwether",instance="a",node="n1",class="invite"}', values: 0+120x30}
      - {series: 'bellwether_router_refused_total{job="bellwether",instance="b",node="n1",class="invite"}', values: 0+120x30}
      - {series: 'bellwether_router_refused_total{job="bellwether",instance="a",node="n2",class="invite"}', values: 7x30}
    alert_rule_test:
      - {alertname: BellwetherShedding, eval_time: 0m}
      - alertname: BellwetherShedding
        eval_time: 20m
        exp_alerts:
          - exp_labels: {node: n1, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Node n1 is overloaded and sheds 2 messages a second."
              remedy: "Look for a flood with 'bellwether ban list'; otherwise add CPU or workers."

  - interval: 1m
    input_series:
      - {series: 'bellwether_backlog_wait_seconds{job="bellwether",instance="a"}', values: 24x30}
      - {series: 'bellwether_backlog_wait_seconds{job="bellwether",instance="b"}', values: 24 24 0x28}
    alert_rule_test:
      - {alertname: BellwetherBacklog, eval_time: 1m}
      - alertname: BellwetherBacklog
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Registrations wait for 24s at a."
              remedy: "Check the HSS and the disks, and look for a flood with 'bellwether ban list'; otherwise add CPU."

  - interval: 1m
    input_series:
      - {series: 'bellwether_call_records_lost_total{job="bellwether",instance="a",node="n1"}', values: 0x15 4x15}
      - {series: 'bellwether_call_records_lost_total{job="bellwether",instance="a",node="n2"}', values: 4x30}
    alert_rule_test:
      - {alertname: BellwetherCallRecordsLost, eval_time: 0m}
      - alertname: BellwetherCallRecordsLost
        eval_time: 20m
        exp_alerts:
          - exp_labels: {node: n1, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Node n1 dropped call records."
              remedy: "Free space in the cdr folder of its data directory, or repair the disk."

  - interval: 1m
    input_series:
      - {series: 'bellwether_webcall_registered{job="bellwether",instance="a",worker="w1",node="n1"}', values: 0x30}
      - {series: 'bellwether_webcall_registered{job="bellwether",instance="a",worker="w2",node="n2"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherWebCallProxyUnregistered, eval_time: 0m}
      - alertname: BellwetherWebCallProxyUnregistered
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: w1, job: bellwether, severity: critical}
            exp_annotations:
              summary: "Web-call proxy w1 is not registered at the SIP system."
              remedy: "'bellwether webcall status' gives the cause; check the proxy's account and the registrar."

  - interval: 1m
    input_series:
      - {series: 'bellwether_webcall_mos{job="bellwether",instance="a",worker="w1",node="n1"}', values: 3x30}
      - {series: 'bellwether_webcall_mos{job="bellwether",instance="a",worker="w2",node="n2"}', values: 0x30}
      - {series: 'bellwether_webcall_mos{job="bellwether",instance="a",worker="w3",node="n3"}', values: 4.4x30}
    alert_rule_test:
      - {alertname: BellwetherWebCallQualityLow, eval_time: 0m}
      - alertname: BellwetherWebCallQualityLow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {worker: w1, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Calls at web-call proxy w1 have a mean MOS of 3."
              remedy: "Check packet loss and jitter with 'bellwether webcall status', then the network and the CPU of the node."

  - interval: 1m
    input_series:
      - {series: 'bellwether_certificate_end_seconds{job="bellwether",instance="a"}', values: 2500000x30}
      - {series: 'bellwether_certificate_end_seconds{job="bellwether",instance="b"}', values: 2700000x30}
    alert_rule_test:
      - {alertname: BellwetherCertificateExpiring, eval_time: 0m}
      - alertname: BellwetherCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: warning}
            exp_annotations:
              summary: "The cluster certificate of a expires in less than 30 days."
              remedy: "Run 'bellwether cluster renew' on the node while the node that founded the cluster is up."

  - interval: 1m
    input_series:
      - {series: 'bellwether_tls_certificate_end_seconds{job="bellwether",instance="a"}', values: 600000x30}
      - {series: 'bellwether_tls_certificate_end_seconds{job="bellwether",instance="b"}', values: 700000x30}
    alert_rule_test:
      - {alertname: BellwetherTLSCertificateExpiring, eval_time: 0m}
      - alertname: BellwetherTLSCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: critical}
            exp_annotations:
              summary: "The certificate for SIP over TLS of a expires in less than 7 days."
              remedy: "Replace the files of tls.certificate and tls.key. With ACME, check the leader's log."

  - interval: 1m
    input_series:
      - {series: 'bellwether_disk_available_bytes{job="bellwether",instance="a"}', values: 5e9x30}
      - {series: 'bellwether_disk_size_bytes{job="bellwether",instance="a"}', values: 1e11x30}
      - {series: 'bellwether_disk_available_bytes{job="bellwether",instance="b"}', values: 2e10x30}
      - {series: 'bellwether_disk_size_bytes{job="bellwether",instance="b"}', values: 1e11x30}
    alert_rule_test:
      - {alertname: BellwetherDiskLow, eval_time: 0m}
      - alertname: BellwetherDiskLow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: warning}
            exp_annotations:
              summary: "The data directory of a has 5% of its disk left."
              remedy: "Free space or grow the file system."

  - interval: 1m
    input_series:
      - {series: 'bellwether_disk_available_bytes{job="bellwether",instance="a"}', values: 2e8x30}
      - {series: 'bellwether_disk_available_bytes{job="bellwether",instance="b"}', values: 3e8x30}
    alert_rule_test:
      - {alertname: BellwetherDiskFull, eval_time: 0m}
      - alertname: BellwetherDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, job: bellwether, severity: critical}
            exp_annotations:
              summary: "The data directory of a has less than 256 MiB left."
              remedy: "Free space now: a node that cannot write its journal gives up its groups."

  - interval: 1m
    input_series:
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="store_failed",subject="n1",node="n1",severity="critical",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="b",code="store_failed",subject="n1",node="n1",severity="critical",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="node_down",subject="n1",node="n1",severity="critical",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="frozen",subject="n1",node="n1",severity="critical",acknowledged="true"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="defect",subject="n1",node="n1",severity="warning",acknowledged="false"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherCriticalAlarm, eval_time: 0m}
      - alertname: BellwetherCriticalAlarm
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: store_failed, subject: n1, node: n1, job: bellwether, severity: critical}
            exp_annotations:
              summary: "Critical alarm store_failed on node n1."
              remedy: "'bellwether alarm list' gives the cause and the remedy."

  - interval: 1m
    input_series:
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="defect",subject="n1",node="n1",severity="warning",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="taken_over",subject="n1",node="n1",severity="warning",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="drained",subject="n1",node="n1",severity="warning",acknowledged="true"}', values: 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="frozen",subject="n1",node="n1",severity="critical",acknowledged="false"}', values: 1x30}
    alert_rule_test:
      - {alertname: BellwetherWarningAlarm, eval_time: 0m}
      - alertname: BellwetherWarningAlarm
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: defect, subject: n1, node: n1, job: bellwether, severity: warning}
            exp_annotations:
              summary: "Alarm defect on node n1."
              remedy: "'bellwether alarm list' gives the cause and the remedy; 'bellwether alarm ack' ends this alert."

  # A dead node fires one alert.
  - interval: 1m
    input_series:
      - {series: 'up{job="bellwether",instance="a"}', values: 1x30}
      - {series: 'up{job="bellwether",instance="b"}', values: 1x1 0x30}
      - {series: 'bellwether_build_info{job="bellwether",instance="b",node="n2"}', values: 1x1 stale}
      - {series: 'bellwether_quorum{job="bellwether",instance="a"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n2"}', values: 1x1 0x30}
      - {series: 'bellwether_group_at_home{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x1 0x30}
      - {series: 'bellwether_group_synced{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x1 0x30}
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x30}
      - {series: 'bellwether_group_standby_suppressed{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 0x1 1x30}
      - {series: 'bellwether_alarm_suppressed{job="bellwether",instance="a",code="taken_over",subject="s2",node="n2"}', values: _ _ 1x30}
      - {series: 'bellwether_takeovers_total{job="bellwether",instance="a",reason="silent"}', values: 0x1 3x30}
    promql_expr_test:
      - expr: group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples: [{labels: '{alertname="BellwetherNodeDown"}', value: 1}]

  # A drained node that is off fires none.
  - interval: 1m
    input_series:
      - {series: 'up{job="bellwether",instance="a"}', values: 1x30}
      - {series: 'up{job="bellwether",instance="b"}', values: 1x1 0x30}
      - {series: 'bellwether_build_info{job="bellwether",instance="b",node="n2"}', values: 1x1 stale}
      - {series: 'bellwether_quorum{job="bellwether",instance="a"}', values: 1x30}
      - {series: 'bellwether_node_up{job="bellwether",instance="a",node="n2"}', values: 1x1 0x30}
      - {series: 'bellwether_group_at_home{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x1 0x30}
      - {series: 'bellwether_group_synced{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x1 0x30}
      - {series: 'bellwether_group_standby{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 1x30}
      - {series: 'bellwether_group_standby_suppressed{job="bellwether",instance="a",worker="s2",kind="s-cscf"}', values: 0x1 1x30}
      - {series: 'bellwether_alarm_suppressed{job="bellwether",instance="a",code="taken_over",subject="s2",node="n2"}', values: _ _ 1x30}
      - {series: 'bellwether_alarm_suppressed{job="bellwether",instance="a",code="node_down",subject="n2",node="n2"}', values: _ _ 1x30}
      - {series: 'bellwether_alarm{job="bellwether",instance="a",code="drained",subject="s2",node="n2",severity="warning",acknowledged="false"}', values: 1x30}
      - {series: 'bellwether_alarm_suppressed{job="bellwether",instance="a",code="drained",subject="s2",node="n2"}', values: 1x30}
      - {series: 'bellwether_group_served{job="bellwether",instance="a",worker="r2",kind="pn"}', values: 1x1 0x30}
      - {series: 'bellwether_alarm_suppressed{job="bellwether",instance="a",code="unserved",subject="r2",node="n2"}', values: _ _ _ 1x30}
    promql_expr_test:
      - expr: group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples: []

  - interval: 1m
    input_series:
      - {series: 'bellwether_alarm{job="bellwether",code="single_point_of_failure",node="n1",acknowledged="false"}', values: 1x17 stale}
      - {series: 'bellwether_alarm{job="bellwether",code="single_point_of_failure",node="n2",acknowledged="false"}', values: _x19 1x10}
    alert_rule_test:
      - alertname: BellwetherSinglePointOfFailure
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, severity: warning}
            exp_annotations:
              summary: "One machine of bellwether must not fail."
              remedy: "Add a witness or a third controller; 'bellwether alarm ack' ends this alert."

  - interval: 1m
    input_series:
      - {series: 'bellwether_media_transcoding_refused_total{job="bellwether",instance="a",cause="cpu"}', values: 0x15 1x15}
      - {series: 'bellwether_media_transcoding_refused_total{job="bellwether",instance="a",cause="codec_process"}', values: 3x30}
    alert_rule_test:
      - alertname: BellwetherTranscodingRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: bellwether, instance: a, cause: cpu, severity: warning}
            exp_annotations:
              summary: "a refused calls that needed transcoding, for lack of cpu."
              remedy: "For cpu, add cores or give the phones a common codec; for codec_process, the node's log has the cause."
