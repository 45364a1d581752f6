# Prometheus alert rules for Barnabas. Every target needs the labels namespace and cluster. See docs/operate/monitoring.md.
groups:
  - name: barnabas
    rules:
      - alert: BarnabasNodeDown
        expr: min by (namespace, cluster, instance) (up{job=~"barnabas|kafka"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not serve its metrics."
          description: Check the node's process and log.
      - alert: BarnabasNoActiveController
        expr: sum by (namespace, cluster) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster does not have exactly one active controller."
          description: Check that a majority of the voters runs.
      - alert: BarnabasOfflinePartitions
        expr: sum by (namespace, cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Partitions have no leader."
          description: Restart their brokers.
      - alert: BarnabasUnderMinIsr
        expr: sum by (namespace, cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Partitions reject writes with acks=all."
          description: Run barnabas doctor.
      - alert: BarnabasLogDirectoryOffline
        expr: max by (namespace, cluster, instance) (kafka_log_logmanager_offlinelogdirectorycount) > 0
        labels: { severity: critical }
        annotations:
          summary: "A log directory of {{ $labels.instance }} has failed."
          description: Repair or replace the disk.
      - alert: BarnabasDiskFull
        expr: max by (namespace, cluster, instance) (barnabas_log_full_directories) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes for lack of space."
          description: Enlarge the volume, or lower the retention.
      # The kinds that these two rules exclude have other rules.
      - alert: BarnabasFaultAffectsClients
        expr: >-
          max by (namespace, cluster, instance, kind, subject, action, remedy)
          (barnabas_condition{severity="critical",kind!~"certificate_expiry|disk_low_space|disk_full"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}{{ with $labels.subject }} for {{ . }}{{ end }}."
          description: "Action taken: {{ $labels.action }}. Left to do: {{ $labels.remedy }}."
      - alert: BarnabasFaultNeedsRepair
        expr: >-
          max by (namespace, cluster, instance, kind, subject, action, remedy)
          (barnabas_condition{severity="warning",kind!~"certificate_expiry|peer_lost"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}{{ with $labels.subject }} for {{ . }}{{ end }}."
          description: "Action taken: {{ $labels.action }}. Left to do: {{ $labels.remedy }}."
      - alert: BarnabasCorruptionRepaired
        expr: >-
          time() - max by (namespace, cluster, instance, kind)
          (barnabas_last_condition_end_timestamp_seconds{kind=~"replica_damaged|metadata_damaged"} > 0) < 900
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} had a corrupt or incomplete log."
          description: Run barnabas doctor, which names the log, and check the disk.
      - alert: BarnabasUncleanLeaderElection
        expr: time() - max by (namespace, cluster) (max_over_time(barnabas_last_unclean_election_timestamp_seconds[15m]) > 0) < 900
        labels: { severity: critical }
        annotations:
          summary: "A replica outside the ISR became leader."
          description: Run barnabas doctor, which names the partitions, and check them for lost records.
      - alert: BarnabasMirrorFailed
        expr: max by (namespace, cluster, mirror, topic) (barnabas_mirror_failed) > 0
        labels: { severity: critical }
        annotations:
          summary: "The mirror topic {{ $labels.topic }} has failed."
          description: Run barnabas mirror status.
      - alert: BarnabasCertificateExpiryImminent
        expr: min by (namespace, cluster, instance) (barnabas_tls_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A certificate of {{ $labels.instance }} has less than 2 days left."
          description: Renew the certificate or its CA.
      - alert: BarnabasCertificateExpiresSoon
        expr: min by (namespace, cluster, instance) (barnabas_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} has less than 14 days left."
          description: Renew the certificate or its CA.
      - alert: BarnabasDiskSpaceLow
        expr: min by (namespace, cluster, instance, directory) (barnabas_disk_free_bytes / barnabas_disk_size_bytes) < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} has less than 15% free space."
          description: Enlarge the volume, or lower the retention.
      - alert: BarnabasVoterUnavailable
        expr: max by (namespace, cluster) (barnabas_quorum_unavailable_voters) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A voter does not replicate the metadata log."
          description: Run barnabas doctor, which names the voter and the commands that restore a lost vote.
      - alert: BarnabasUnderReplicatedPartitions
        expr: sum by (namespace, cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Replicas are outside the ISR."
          description: Run barnabas doctor.
      - alert: BarnabasContainedFailures
        expr: sum by (namespace, cluster, instance) (increase(barnabas_contained_failures_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Requests or partitions have failed on {{ $labels.instance }}."
          description: Read the node's log.
      - alert: BarnabasProduceRequestsFailing
        expr: sum by (namespace, cluster, topic) (rate(kafka_server_brokertopicmetrics_failedproducerequests_total{topic!=""}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The brokers reject records for {{ $labels.topic }}."
          description: Check the producers' errors.
      - alert: BarnabasConsumerGroupLagging
        expr: max by (namespace, cluster, group) (kafka_consumergroup_group_max_lag_seconds) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} is over five minutes behind."
          description: Run barnabas group lag.
      - alert: BarnabasConsumerLagUnknown
        expr: max by (namespace, cluster, consumergroup) (barnabas_group_unknown_lag_partitions) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The lag of the group {{ $labels.consumergroup }} is incomplete."
          description: Run barnabas group lag.
      - alert: BarnabasMirrorLagging
        expr: max by (namespace, cluster, mirror) (barnabas_mirror_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The mirror {{ $labels.mirror }} is over a minute behind."
          description: Run barnabas mirror status.
      - alert: BarnabasMirrorRetrying
        expr: max by (namespace, cluster, mirror) (barnabas_mirror_retrying) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The mirror {{ $labels.mirror }} cannot fetch or append."
          description: Run barnabas mirror status.
      - alert: BarnabasDeadLettersDropped
        expr: sum by (namespace, cluster, instance) (increase(barnabas_dead_letters_dropped_total[15m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A share group drops dead letters on {{ $labels.instance }}."
          description: Run barnabas doctor.
      - alert: BarnabasScheduleOverdue
        expr: max by (namespace, cluster, topic) (barnabas_schedule_overdue_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ $labels.topic }} are over a minute late."
          description: Run barnabas doctor.
      - alert: BarnabasScheduleParked
        expr: sum by (namespace, cluster, topic) (barnabas_schedule_parked) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ $labels.topic }} need a decision."
          description: Run barnabas schedule list TOPIC --state parked.
      - alert: BarnabasIoThreadsSaturated
        expr: min by (namespace, cluster, instance) (kafka_network_socketserver_networkprocessoravgidle_percent) < 0.2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The I/O threads of {{ $labels.instance }} are over 80% busy."
          description: Add CPU or brokers.
      - alert: BarnabasFileDescriptorsLow
        expr: max by (namespace, cluster, instance) (process_open_fds / process_max_fds and barnabas_log_open_files) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 80% of its file descriptors."
          description: Raise the limit.
      - alert: BarnabasAuthenticationsFailing
        expr: sum by (namespace, cluster) (rate(barnabas_logins_failed_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than one authentication per second fails."
          description: Check the audit log.
      - alert: BarnabasCaptureNotStreaming
        expr: max by (namespace, cluster, capture) (barnabas_capture_state{state=~"streaming|snapshot"}) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No instance of the capture {{ $labels.capture }} publishes changes."
          description: Run barnabas capture status.
      - alert: BarnabasCopyMirrorNotMirroring
        expr: max by (namespace, cluster, mirror) (barnabas_mirror_copy_state{state="mirroring"}) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No instance of the mirror {{ $labels.mirror }} copies records."
          description: Run barnabas mirror status.
      - alert: BarnabasCopyMirrorTopicFailed
        expr: max by (namespace, cluster, mirror) (barnabas_mirror_copy_topic_failed) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A topic of the mirror {{ $labels.mirror }} has failed."
          description: Run barnabas mirror status.
      - alert: BarnabasConnectorDown
        expr: max by (namespace, cluster, instance) (up{job="barnabas-connectors"}) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The capture or mirror at {{ $labels.instance }} does not serve its metrics."
          description: Check its process and log.
      - alert: BarnabasCaptureLagging
        expr: max by (namespace, cluster, capture) (barnabas_capture_lag_seconds) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The capture {{ $labels.capture }} is over five minutes behind."
          description: Run barnabas capture status.
      - alert: BarnabasCaptureRetainsWal
        expr: max by (namespace, cluster, capture) (barnabas_capture_retained_wal_bytes) > 10 * 2^30
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "PostgreSQL retains over 10 GiB of WAL for the capture {{ $labels.capture }}."
          description: Run barnabas capture status.
      - alert: BarnabasCopyMirrorLagging
        expr: max by (namespace, cluster, mirror) (barnabas_mirror_copy_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The mirror {{ $labels.mirror }} is over a minute behind."
          description: Run barnabas mirror status.
      - alert: BarnabasTierUploadsFailing
        expr: sum by (namespace, cluster, topic) (increase(kafka_server_brokertopicmetrics_remotecopyerrors_total{topic!=""}[10m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Uploads of the topic {{ $labels.topic }} keep failing."
          description: Run barnabas tier status.
      - alert: BarnabasTierUploadBacklog
        expr: >-
          sum by (namespace, cluster, topic) (kafka_server_brokertopicmetrics_remotecopylagbytes{topic!=""})
          > sum by (namespace, cluster, topic) (increase(kafka_server_brokertopicmetrics_remotecopybytes_total[15m]))
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The topic {{ $labels.topic }} needs over 15 minutes to upload its backlog."
          description: Run barnabas tier status.
      - alert: BarnabasTierReadsFailing
        expr: sum by (namespace, cluster, topic) (increase(kafka_server_brokertopicmetrics_remotefetcherrors_total{topic!=""}[5m])) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Remote reads of the topic {{ $labels.topic }} keep failing."
          description: Run barnabas tier status.
