# Run with: promtool test rules alerts.test.yaml
# In each test, only the cluster a/bad has the problem. Its alert must not fire early, and must not involve the healthy cluster.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - series: up{namespace="a",cluster="bad",instance="node-0",job="barnabas"}
        values: 0+0x40
      - series: up{namespace="a",cluster="good",instance="node-0",job="barnabas"}
        values: 1+0x40
      - series: up{job="other"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasNodeDown, eval_time: 1m, exp_alerts: [] }
      - alertname: BarnabasNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: node-0 does not serve its metrics.
              description: Check the node's process and log.
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_activecontrollercount{namespace="a",cluster="bad"}
        values: 0+0x40
      - series: kafka_controller_kafkacontroller_activecontrollercount{namespace="a",cluster="good"}
        values: 1+0x40
      - series: kafka_controller_kafkacontroller_activecontrollercount{namespace="b",cluster="bad"}
        values: 1+0x40
    alert_rule_test:
      - { alertname: BarnabasNoActiveController, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasNoActiveController
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad }
            exp_annotations:
              summary: The cluster does not have exactly one active controller.
              description: Check that a majority of the voters runs.
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{namespace="a",cluster="bad"}
        values: 1+0x40
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{namespace="a",cluster="good"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasOfflinePartitions, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasOfflinePartitions
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad }
            exp_annotations:
              summary: Partitions have no leader.
              description: Restart their brokers.
  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underminisrpartitioncount{namespace="a",cluster="bad"}
        values: 1+0x40
      - series: kafka_server_replicamanager_underminisrpartitioncount{namespace="a",cluster="good"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasUnderMinIsr, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasUnderMinIsr
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad }
            exp_annotations:
              summary: Partitions reject writes with acks=all.
              description: Run barnabas doctor.
  - interval: 1m
    input_series:
      - series: kafka_log_logmanager_offlinelogdirectorycount{namespace="a",cluster="bad",instance="node-0"}
        values: 1+0x40
      - series: kafka_log_logmanager_offlinelogdirectorycount{namespace="a",cluster="good",instance="node-0"}
        values: 0+0x40
    alert_rule_test:
      - alertname: BarnabasLogDirectoryOffline
        eval_time: 0m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: A log directory of node-0 has failed.
              description: Repair or replace the disk.
  - interval: 1m
    input_series:
      - series: barnabas_log_full_directories{namespace="a",cluster="bad",instance="node-0"}
        values: 1+0x40
      - series: barnabas_log_full_directories{namespace="a",cluster="good",instance="node-0"}
        values: 0+0x40
    alert_rule_test:
      - alertname: BarnabasDiskFull
        eval_time: 0m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: node-0 rejects writes for lack of space.
              description: Enlarge the volume, or lower the retention.
  - interval: 1m
    input_series:
      - series: barnabas_last_unclean_election_timestamp_seconds{namespace="a",cluster="bad"}
        values: _ 50 0+0x40
      - series: barnabas_last_unclean_election_timestamp_seconds{namespace="a",cluster="good"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasUncleanLeaderElection, eval_time: 0m, exp_alerts: [] }
      - { alertname: BarnabasUncleanLeaderElection, eval_time: 16m, exp_alerts: [] }
      - alertname: BarnabasUncleanLeaderElection
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad }
            exp_annotations:
              summary: A replica outside the ISR became leader.
              description: Run barnabas doctor, which names the partitions, and check them for lost records.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_failed{namespace="a",cluster="bad",mirror="east",topic="orders"}
        values: 1+0x40
      - series: barnabas_mirror_failed{namespace="a",cluster="good",mirror="east",topic="orders"}
        values: 0+0x40
    alert_rule_test:
      - alertname: BarnabasMirrorFailed
        eval_time: 0m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, mirror: east, topic: orders }
            exp_annotations:
              summary: The mirror topic orders has failed.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: barnabas_tls_certificate_expiry_timestamp_seconds{namespace="a",cluster="bad",instance="node-0"}
        values: 172799+0x40
      - series: barnabas_tls_certificate_expiry_timestamp_seconds{namespace="a",cluster="good",instance="node-0"}
        values: 176400+0x40
    alert_rule_test:
      - { alertname: BarnabasCertificateExpiryImminent, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasCertificateExpiryImminent
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: A certificate of node-0 has less than 2 days left.
              description: Renew the certificate or its CA.
  - interval: 1m
    input_series:
      - series: barnabas_tls_certificate_expiry_timestamp_seconds{namespace="a",cluster="bad",instance="node-0"}
        values: 1209599+0x40
      - series: barnabas_tls_certificate_expiry_timestamp_seconds{namespace="a",cluster="good",instance="node-0"}
        values: 1213200+0x40
    alert_rule_test:
      - { alertname: BarnabasCertificateExpiresSoon, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasCertificateExpiresSoon
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: A certificate of node-0 has less than 14 days left.
              description: Renew the certificate or its CA.
  - interval: 1m
    input_series:
      - series: barnabas_disk_free_bytes{namespace="a",cluster="bad",instance="node-0",directory="/data"}
        values: 14+0x40
      - series: barnabas_disk_free_bytes{namespace="a",cluster="good",instance="node-0",directory="/data"}
        values: 15+0x40
      - series: barnabas_disk_size_bytes{namespace="a",cluster="bad",instance="node-0",directory="/data"}
        values: 100+0x40
      - series: barnabas_disk_size_bytes{namespace="a",cluster="good",instance="node-0",directory="/data"}
        values: 100+0x40
    alert_rule_test:
      - { alertname: BarnabasDiskSpaceLow, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasDiskSpaceLow
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0, directory: /data }
            exp_annotations:
              summary: /data on node-0 has less than 15% free space.
              description: Enlarge the volume, or lower the retention.
  - interval: 1m
    input_series:
      - series: barnabas_quorum_unavailable_voters{namespace="a",cluster="bad"}
        values: 1+0x40
      - series: barnabas_quorum_unavailable_voters{namespace="a",cluster="good"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasVoterUnavailable, eval_time: 9m, exp_alerts: [] }
      - alertname: BarnabasVoterUnavailable
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad }
            exp_annotations:
              summary: A voter does not replicate the metadata log.
              description: Run barnabas doctor, which names the voter and the commands that restore a lost vote.
  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underreplicatedpartitions{namespace="a",cluster="bad"}
        values: 1+0x40
      - series: kafka_server_replicamanager_underreplicatedpartitions{namespace="a",cluster="good"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasUnderReplicatedPartitions, eval_time: 9m, exp_alerts: [] }
      - alertname: BarnabasUnderReplicatedPartitions
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad }
            exp_annotations:
              summary: Replicas are outside the ISR.
              description: Run barnabas doctor.
  - interval: 1m
    input_series:
      - series: barnabas_contained_failures_total{namespace="a",cluster="bad",instance="node-0"}
        values: 3 4+0x40
      - series: barnabas_contained_failures_total{namespace="a",cluster="good",instance="node-0"}
        values: 3+0x40
    alert_rule_test:
      - { alertname: BarnabasContainedFailures, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasContainedFailures
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: Requests or partitions have failed on node-0.
              description: Read the node's log.
  - interval: 1m
    input_series:
      - series: kafka_server_brokertopicmetrics_failedproducerequests_total{namespace="a",cluster="bad",topic="orders"}
        values: 0+1x40
      - series: kafka_server_brokertopicmetrics_failedproducerequests_total{namespace="a",cluster="good",topic="orders"}
        values: 3+0x40
    alert_rule_test:
      - { alertname: BarnabasProduceRequestsFailing, eval_time: 5m, exp_alerts: [] }
      - alertname: BarnabasProduceRequestsFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, topic: orders }
            exp_annotations:
              summary: The brokers reject records for orders.
              description: Check the producers' errors.
  - interval: 1m
    input_series:
      - series: kafka_consumergroup_group_max_lag_seconds{namespace="a",cluster="bad",group="billing"}
        values: 301+0x40
      - series: kafka_consumergroup_group_max_lag_seconds{namespace="a",cluster="good",group="billing"}
        values: 300+0x40
    alert_rule_test:
      - { alertname: BarnabasConsumerGroupLagging, eval_time: 9m, exp_alerts: [] }
      - alertname: BarnabasConsumerGroupLagging
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, group: billing }
            exp_annotations:
              summary: The group billing is over five minutes behind.
              description: Run barnabas group lag.
  - interval: 1m
    input_series:
      - series: barnabas_group_unknown_lag_partitions{namespace="a",cluster="bad",consumergroup="billing"}
        values: 1+0x40
      - series: barnabas_group_unknown_lag_partitions{namespace="a",cluster="good",consumergroup="billing"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasConsumerLagUnknown, eval_time: 29m, exp_alerts: [] }
      - alertname: BarnabasConsumerLagUnknown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, consumergroup: billing }
            exp_annotations:
              summary: The lag of the group billing is incomplete.
              description: Run barnabas group lag.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_lag_seconds{namespace="a",cluster="bad",mirror="east"}
        values: 61+0x40
      - series: barnabas_mirror_lag_seconds{namespace="a",cluster="good",mirror="east"}
        values: 60+0x40
    alert_rule_test:
      - { alertname: BarnabasMirrorLagging, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasMirrorLagging
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, mirror: east }
            exp_annotations:
              summary: The mirror east is over a minute behind.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_retrying{namespace="a",cluster="bad",mirror="east"}
        values: 1+0x40
      - series: barnabas_mirror_retrying{namespace="a",cluster="good",mirror="east"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasMirrorRetrying, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasMirrorRetrying
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, mirror: east }
            exp_annotations:
              summary: The mirror east cannot fetch or append.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: barnabas_dead_letters_dropped_total{namespace="a",cluster="bad",instance="n1"}
        values: 3 4+0x40
      - series: barnabas_dead_letters_dropped_total{namespace="a",cluster="good",instance="n1"}
        values: 3+0x40
    alert_rule_test:
      - { alertname: BarnabasDeadLettersDropped, eval_time: 1m, exp_alerts: [] }
      - alertname: BarnabasDeadLettersDropped
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: n1 }
            exp_annotations:
              summary: A share group drops dead letters on n1.
              description: Run barnabas doctor.
  - interval: 1m
    input_series:
      - series: barnabas_schedule_overdue_seconds{namespace="a",cluster="bad",topic="orders"}
        values: 61+0x40
      - series: barnabas_schedule_overdue_seconds{namespace="a",cluster="good",topic="orders"}
        values: 60+0x40
    alert_rule_test:
      - { alertname: BarnabasScheduleOverdue, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasScheduleOverdue
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, topic: orders }
            exp_annotations:
              summary: Records of orders are over a minute late.
              description: Run barnabas doctor.
  - interval: 1m
    input_series:
      - series: barnabas_schedule_parked{namespace="a",cluster="bad",topic="orders"}
        values: 1+0x40
      - series: barnabas_schedule_parked{namespace="a",cluster="good",topic="orders"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasScheduleParked, eval_time: 9m, exp_alerts: [] }
      - alertname: BarnabasScheduleParked
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, topic: orders }
            exp_annotations:
              summary: Records of orders need a decision.
              description: Run barnabas schedule list TOPIC --state parked.
  - interval: 1m
    input_series:
      - series: kafka_network_socketserver_networkprocessoravgidle_percent{namespace="a",cluster="bad",instance="node-0"}
        values: 0.19+0x40
      - series: kafka_network_socketserver_networkprocessoravgidle_percent{namespace="a",cluster="good",instance="node-0"}
        values: 0.2+0x40
    alert_rule_test:
      - { alertname: BarnabasIoThreadsSaturated, eval_time: 14m, exp_alerts: [] }
      - alertname: BarnabasIoThreadsSaturated
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: The I/O threads of node-0 are over 80% busy.
              description: Add CPU or brokers.
  - interval: 1m
    input_series:
      - series: process_open_fds{namespace="a",cluster="bad",instance="node-0"}
        values: 81+0x40
      - series: process_open_fds{namespace="a",cluster="good",instance="node-0"}
        values: 80+0x40
      - series: process_max_fds{namespace="a",cluster="bad",instance="node-0"}
        values: 100+0x40
      - series: process_max_fds{namespace="a",cluster="good",instance="node-0"}
        values: 100+0x40
      - series: barnabas_log_open_files{namespace="a",cluster="bad",instance="node-0"}
        values: 1+0x40
      - series: barnabas_log_open_files{namespace="a",cluster="good",instance="node-0"}
        values: 1+0x40
      - series: process_open_fds{job="other"}
        values: 99+0x40
      - series: process_max_fds{job="other"}
        values: 100+0x40
    alert_rule_test:
      - { alertname: BarnabasFileDescriptorsLow, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasFileDescriptorsLow
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0 }
            exp_annotations:
              summary: node-0 uses over 80% of its file descriptors.
              description: Raise the limit.
  - interval: 1m
    input_series:
      - series: barnabas_logins_failed_total{namespace="a",cluster="bad"}
        values: 0+600x40
      - series: barnabas_logins_failed_total{namespace="a",cluster="good"}
        values: 0+30x40
    alert_rule_test:
      - { alertname: BarnabasAuthenticationsFailing, eval_time: 10m, exp_alerts: [] }
      - alertname: BarnabasAuthenticationsFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad }
            exp_annotations:
              summary: More than one authentication per second fails.
              description: Check the audit log.
  - interval: 1m
    input_series:
      - series: barnabas_capture_state{namespace="a",cluster="bad",capture="east",state="streaming"}
        values: 0+0x40
      - series: barnabas_capture_state{namespace="a",cluster="good",capture="east",state="streaming"}
        values: 1+0x40
      - series: barnabas_capture_state{namespace="a",cluster="good",capture="east",state="streaming",instance="standby"}
        values: 0+0x40
      - series: barnabas_capture_state{namespace="a",cluster="bad",capture="east",state="retrying"}
        values: 1+0x40
    alert_rule_test:
      - { alertname: BarnabasCaptureNotStreaming, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasCaptureNotStreaming
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, capture: east }
            exp_annotations:
              summary: No instance of the capture east publishes changes.
              description: Run barnabas capture status.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_copy_state{namespace="a",cluster="bad",mirror="east",state="mirroring"}
        values: 0+0x40
      - series: barnabas_mirror_copy_state{namespace="a",cluster="good",mirror="east",state="mirroring"}
        values: 1+0x40
      - series: barnabas_mirror_copy_state{namespace="a",cluster="good",mirror="east",state="mirroring",instance="standby"}
        values: 0+0x40
      - series: barnabas_mirror_copy_state{namespace="a",cluster="bad",mirror="east",state="retrying"}
        values: 1+0x40
    alert_rule_test:
      - { alertname: BarnabasCopyMirrorNotMirroring, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasCopyMirrorNotMirroring
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, mirror: east }
            exp_annotations:
              summary: No instance of the mirror east copies records.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_copy_topic_failed{namespace="a",cluster="bad",mirror="east"}
        values: 1+0x40
      - series: barnabas_mirror_copy_topic_failed{namespace="a",cluster="good",mirror="east"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasCopyMirrorTopicFailed, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasCopyMirrorTopicFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, mirror: east }
            exp_annotations:
              summary: A topic of the mirror east has failed.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: up{namespace="a",cluster="bad",instance="east",job="barnabas-connectors"}
        values: 0+0x40
      - series: up{namespace="a",cluster="good",instance="east",job="barnabas-connectors"}
        values: 1+0x40
    alert_rule_test:
      - { alertname: BarnabasConnectorDown, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasConnectorDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: east }
            exp_annotations:
              summary: The capture or mirror at east does not serve its metrics.
              description: Check its process and log.
  - interval: 1m
    input_series:
      - series: barnabas_capture_lag_seconds{namespace="a",cluster="bad",capture="east"}
        values: 301+0x40
      - series: barnabas_capture_lag_seconds{namespace="a",cluster="good",capture="east"}
        values: 300+0x40
    alert_rule_test:
      - { alertname: BarnabasCaptureLagging, eval_time: 9m, exp_alerts: [] }
      - alertname: BarnabasCaptureLagging
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, capture: east }
            exp_annotations:
              summary: The capture east is over five minutes behind.
              description: Run barnabas capture status.
  - interval: 1m
    input_series:
      - series: barnabas_capture_retained_wal_bytes{namespace="a",cluster="bad",capture="east"}
        values: 11811160064+0x40
      - series: barnabas_capture_retained_wal_bytes{namespace="a",cluster="good",capture="east"}
        values: 10737418240+0x40
    alert_rule_test:
      - { alertname: BarnabasCaptureRetainsWal, eval_time: 14m, exp_alerts: [] }
      - alertname: BarnabasCaptureRetainsWal
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, capture: east }
            exp_annotations:
              summary: PostgreSQL retains over 10 GiB of WAL for the capture east.
              description: Run barnabas capture status.
  - interval: 1m
    input_series:
      - series: barnabas_mirror_copy_lag_seconds{namespace="a",cluster="bad",mirror="east"}
        values: 61+0x40
      - series: barnabas_mirror_copy_lag_seconds{namespace="a",cluster="good",mirror="east"}
        values: 60+0x40
    alert_rule_test:
      - { alertname: BarnabasCopyMirrorLagging, eval_time: 4m, exp_alerts: [] }
      - alertname: BarnabasCopyMirrorLagging
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, mirror: east }
            exp_annotations:
              summary: The mirror east is over a minute behind.
              description: Run barnabas mirror status.
  - interval: 1m
    input_series:
      - series: kafka_server_brokertopicmetrics_remotecopyerrors_total{namespace="a",cluster="bad",topic="events"}
        values: 0+1x90
      - series: kafka_server_brokertopicmetrics_remotecopyerrors_total{namespace="a",cluster="bad"}
        values: 0+1x90
      - series: kafka_server_brokertopicmetrics_remotecopyerrors_total{namespace="a",cluster="good",topic="events"}
        values: 0 1+0x90
    alert_rule_test:
      - { alertname: BarnabasTierUploadsFailing, eval_time: 15m, exp_alerts: [] }
      - alertname: BarnabasTierUploadsFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, topic: events }
            exp_annotations:
              summary: Uploads of the topic events keep failing.
              description: Run barnabas tier status.
  - interval: 1m
    input_series:
      - series: kafka_server_brokertopicmetrics_remotecopylagbytes{namespace="a",cluster="bad",topic="events"}
        values: 2000+0x90
      - series: kafka_server_brokertopicmetrics_remotecopylagbytes{namespace="a",cluster="bad"}
        values: 2000+0x90
      - series: kafka_server_brokertopicmetrics_remotecopylagbytes{namespace="a",cluster="good",topic="events"}
        values: 1000+0x90
      - series: kafka_server_brokertopicmetrics_remotecopybytes_total{namespace="a",cluster="bad",topic="events"}
        values: 0+100x90
      - series: kafka_server_brokertopicmetrics_remotecopybytes_total{namespace="a",cluster="good",topic="events"}
        values: 0+100x90
    alert_rule_test:
      - { alertname: BarnabasTierUploadBacklog, eval_time: 30m, exp_alerts: [] }
      - alertname: BarnabasTierUploadBacklog
        eval_time: 31m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, topic: events }
            exp_annotations:
              summary: The topic events needs over 15 minutes to upload its backlog.
              description: Run barnabas tier status.
  - interval: 1m
    input_series:
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{namespace="a",cluster="bad",topic="events"}
        values: 0+1x90
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{namespace="a",cluster="bad"}
        values: 0+1x90
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{namespace="a",cluster="good",topic="events"}
        values: 0 1+0x90
    alert_rule_test:
      - { alertname: BarnabasTierReadsFailing, eval_time: 10m, exp_alerts: [] }
      - alertname: BarnabasTierReadsFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, topic: events }
            exp_annotations:
              summary: Remote reads of the topic events keep failing.
              description: Run barnabas tier status.
  - interval: 1m
    input_series:
      - series: barnabas_condition{namespace="a",cluster="bad",instance="node-0",kind="no_controller",severity="critical",action="none",remedy="repair"}
        values: 1+0x40
      - series: barnabas_condition{namespace="a",cluster="bad",instance="node-1",kind="disk_slow",severity="warning",subject="/d",action="moved",remedy="check"}
        values: 1+0x40
      - series: barnabas_condition{namespace="a",cluster="bad",instance="node-1",kind="certificate_expiry",severity="critical"}
        values: 1+0x40
      - series: barnabas_condition{namespace="a",cluster="bad",instance="node-1",kind="peer_lost",severity="warning"}
        values: 1+0x40
      - series: barnabas_condition{namespace="a",cluster="good",instance="node-0",kind="disk_slow"}
        values: 0+0x40
    alert_rule_test:
      - { alertname: BarnabasFaultAffectsClients, eval_time: 0m, exp_alerts: [] }
      - alertname: BarnabasFaultAffectsClients
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a, cluster: bad, instance: node-0, kind: no_controller, action: none, remedy: repair }
            exp_annotations:
              summary: node-0 reports no_controller.
              description: "Action taken: none. Left to do: repair."
      - { alertname: BarnabasFaultNeedsRepair, eval_time: 1m, exp_alerts: [] }
      - alertname: BarnabasFaultNeedsRepair
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              { severity: warning, namespace: a, cluster: bad, instance: node-1, kind: disk_slow, subject: /d, action: moved, remedy: check }
            exp_annotations:
              summary: node-1 reports disk_slow for /d.
              description: "Action taken: moved. Left to do: check."
  - interval: 1m
    input_series:
      - series: barnabas_condition{instance="node-0",kind="records_truncated",severity="warning",subject="/d",action="moved",remedy="read"}
        values: 1+0x40
    alert_rule_test:
      - alertname: BarnabasFaultNeedsRepair
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: node-0, kind: records_truncated, subject: /d, action: moved, remedy: read }
            exp_annotations:
              summary: node-0 reports records_truncated for /d.
              description: "Action taken: moved. Left to do: read."
  - interval: 1m
    input_series:
      - series: barnabas_last_condition_end_timestamp_seconds{namespace="a",cluster="bad",instance="node-0",kind="replica_damaged"}
        values: 0 0 90+0x38
      - series: barnabas_last_condition_end_timestamp_seconds{namespace="a",cluster="good",instance="node-0",kind="peer_lost"}
        values: 0 0 90+0x38
    alert_rule_test:
      - { alertname: BarnabasCorruptionRepaired, eval_time: 1m, exp_alerts: [] }
      - alertname: BarnabasCorruptionRepaired
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, cluster: bad, instance: node-0, kind: replica_damaged }
            exp_annotations:
              summary: node-0 had a corrupt or incomplete log.
              description: Run barnabas doctor, which names the log, and check the disk.
      - { alertname: BarnabasCorruptionRepaired, eval_time: 17m, exp_alerts: [] }
