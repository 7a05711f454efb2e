# Alert rules for Bellwether; see /usr/share/doc/bellwether/operate/monitoring.md.
#
# A job is a cluster. Every controller exports its view of the whole cluster, so
# the rules take the maximum over instances before they add anything up.
#
# The metrics that end in _suppressed leave out maintenance, and the consequences of
# a cause that has its own alert.
groups:
  - name: bellwether-availability
    rules:
      # A node that is down is left to BellwetherNodeDown.
      - alert: BellwetherScrapeFailing
        expr: |
          up{job=~"bellwether.*"} == 0
          unless on (job, instance) (
            last_over_time(bellwether_build_info[7d])
            and on (job, node) (bellwether_node_up == 0 and on (job, instance) bellwether_quorum == 1)
          )
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          remedy: "Check that the node runs, and that metrics.listen and the firewall admit Prometheus."

      - alert: BellwetherClusterUnreachable
        expr: max by (job) (up{job=~"bellwether.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} can be scraped."
          remedy: "Check the network, then run 'bellwether check' on each node."

      # A node without quorum may itself be the one that is cut off.
      - alert: BellwetherNodeDown
        expr: |
          min by (job, node) (bellwether_node_up and on (job, instance) (bellwether_quorum == 1 or bellwether_ring_cut_off == 0)) == 0
          unless on (job, node) bellwether_alarm_suppressed{code="node_down"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} is down."
          remedy: "Start the node or restore connectivity, then check its log."

      - alert: BellwetherNoQuorum
        expr: max by (job) (bellwether_quorum) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no quorum: no failover and no new assignment is possible."
          remedy: "Start the controllers that are down or restore connectivity. If they are lost, see 'bellwether cluster recover --help'."

      # Others stand in for the I-CSCF or the PN of a node that is down; its alarm takes 30 s.
      - alert: BellwetherGroupWithoutService
        expr: |
          max by (job, worker, kind) (bellwether_group_served) == 0
          unless on (job, worker) (
            bellwether_group_served{kind=~"i-cscf|pn"}
            and on (job, worker) label_replace(bellwether_alarm_suppressed{code=~"unserved|worker_down"}, "worker", "$1", "subject", "(.+)")
          )
          unless on (job, worker) (
            bellwether_group_served{kind=~"i-cscf|pn"} and on (job) min_over_time(bellwether_node_up[1m]) < max_over_time(bellwether_node_up[1m])
          )
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The group of {{ $labels.worker }} has no active worker."
          remedy: "Start the node of the worker or of its standby; 'bellwether alarm list' gives the cause."

      - alert: BellwetherFailover
        expr: |
          sum by (job) (increase(bellwether_takeovers_total{reason=~"exit|silent|yield"}[10m])) > 0
          unless on (job) max_over_time(ALERTS{alertname="BellwetherNodeDown", alertstate="firing"}[10m])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} had an unplanned failover in the last 10 minutes."
          remedy: "Find the worker with 'bellwether audit', then check the log of its node."

  - name: bellwether-redundancy
    rules:
      # The alarm moves with the vote; the alert stays the same.
      - alert: BellwetherSinglePointOfFailure
        expr: max by (job) (max_over_time(bellwether_alarm{code="single_point_of_failure", acknowledged="false"}[2m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One machine of {{ $labels.job }} must not fail."
          remedy: "Add a witness or a third controller; 'bellwether alarm ack' ends this alert."

      - alert: BellwetherNoStandby
        expr: |
          max by (job, worker, kind) (bellwether_group_standby) == 0
          and on (job) count by (job) (max by (job, node) (bellwether_node_up)) > 1
          unless on (job, worker) bellwether_group_standby_suppressed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The group of {{ $labels.worker }} has no standby."
          remedy: "Add a worker of the same kind on another node with 'bellwether worker add', or resume a drained one."

      - alert: BellwetherStandbyOutOfSync
        expr: |
          max by (job, worker, kind) (bellwether_group_synced) == 0
          and max by (job, worker, kind) (bellwether_group_standby) == 1
          unless on (job, worker) bellwether_group_standby_suppressed == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The standby for the group of {{ $labels.worker }} is down or out of sync."
          remedy: "Look at 'bellwether worker list'. Unless a resync is running, check the standby's node, its disk and the network."

      - alert: BellwetherNotGivenBack
        expr: |
          max by (job, worker, kind) (bellwether_group_at_home) == 0
          unless on (job, worker) label_replace(bellwether_alarm_suppressed{code="taken_over"}, "worker", "$1", "subject", "(.+)")
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The group of {{ $labels.worker }} is still failed over."
          remedy: "When the worker is up and in sync, run 'bellwether worker giveback {{ $labels.worker }}'."

  - name: bellwether-traffic
    rules:
      - alert: BellwetherHighFailureRatio
        expr: |
          max by (job) (rate(bellwether_request_failures_total[5m]))
            / sum by (job) (max by (job, node, class) (rate(bellwether_responses_total[5m]))) > 0.05
          and max by (job) (rate(bellwether_request_failures_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests from phones fail with 408 or 5xx."
          remedy: "Find failed calls with 'bellwether cdr list' and their cause with 'bellwether call trace'."

      - alert: BellwetherSlowCallSetup
        expr: histogram_quantile(0.5, sum by (job, le) (max by (job, node, le) (rate(bellwether_call_setup_seconds_bucket[5m])))) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The median call setup time is {{ $value | humanizeDuration }}."
          remedy: "Check the queue delay and the CPU of the nodes; 'bellwether call trace' shows which hop is slow."

      - alert: BellwetherShedding
        expr: sum by (job, node) (max by (job, node, class) (rate(bellwether_router_refused_total[2m]))) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is overloaded and sheds {{ $value | humanize }} messages a second."
          remedy: "Look for a flood with 'bellwether ban list'; otherwise add CPU or workers."

      - alert: BellwetherBacklog
        expr: max by (job, instance) (bellwether_backlog_wait_seconds) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Registrations wait for {{ $value | humanizeDuration }} at {{ $labels.instance }}."
          remedy: "Check the HSS and the disks, and look for a flood with 'bellwether ban list'; otherwise add CPU."

      - alert: BellwetherCallRecordsLost
        expr: max by (job, node) (increase(bellwether_call_records_lost_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} dropped call records."
          remedy: "Free space in the cdr folder of its data directory, or repair the disk."

      - alert: BellwetherTranscodingRefused
        expr: increase(bellwether_media_transcoding_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused calls that needed transcoding, for lack of {{ $labels.cause }}."
          remedy: "For cpu, add cores or give the phones a common codec; for codec_process, the node's log has the cause."

      - alert: BellwetherWebCallProxyUnregistered
        expr: max by (job, worker) (bellwether_webcall_registered) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Web-call proxy {{ $labels.worker }} is not registered at the SIP system."
          remedy: "'bellwether webcall status' gives the cause; check the proxy's account and the registrar."

      - alert: BellwetherWebCallQualityLow
        expr: max by (job, worker) (bellwether_webcall_mos > 0) < 3.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Calls at web-call proxy {{ $labels.worker }} have a mean MOS of {{ $value | humanize }}."
          remedy: "Check packet loss and jitter with 'bellwether webcall status', then the network and the CPU of the node."

  - name: bellwether-nodes
    rules:
      - alert: BellwetherCertificateExpiring
        expr: bellwether_certificate_end_seconds - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster certificate of {{ $labels.instance }} expires in less than 30 days."
          remedy: "Run 'bellwether cluster renew' on the node while the node that founded the cluster is up."

      - alert: BellwetherTLSCertificateExpiring
        expr: bellwether_tls_certificate_end_seconds - time() < 7 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The certificate for SIP over TLS of {{ $labels.instance }} expires in less than 7 days."
          remedy: "Replace the files of tls.certificate and tls.key. With ACME, check the leader's log."

      - alert: BellwetherDiskLow
        expr: bellwether_disk_available_bytes / bellwether_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The data directory of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."
          remedy: "Free space or grow the file system."

      - alert: BellwetherDiskFull
        expr: bellwether_disk_available_bytes < 256 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The data directory of {{ $labels.instance }} has less than 256 MiB left."
          remedy: "Free space now: a node that cannot write its journal gives up its groups."

      # Alarms that have a rule of their own are left out.
      - alert: BellwetherCriticalAlarm
        expr: |
          max by (job, code, subject, node) (bellwether_alarm{
            severity="critical", acknowledged="false",
            code!~"node_down|no_quorum|no_leader|unserved|worker_down|silenced|out_of_sync|unpaired"
          })
          unless on (job, code, subject, node) bellwether_alarm_suppressed
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Critical alarm {{ $labels.code }} on node {{ $labels.node }}."
          remedy: "'bellwether alarm list' gives the cause and the remedy."

      - alert: BellwetherWarningAlarm
        expr: |
          max by (job, code, subject, node) (bellwether_alarm{
            severity="warning", acknowledged="false", code!~"no_standby|taken_over|single_point_of_failure"
          })
          unless on (job, code, subject, node) bellwether_alarm_suppressed
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Alarm {{ $labels.code }} on node {{ $labels.node }}."
          remedy: "'bellwether alarm list' gives the cause and the remedy; 'bellwether alarm ack' ends this alert."
