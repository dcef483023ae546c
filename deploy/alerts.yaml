# Rules for Prometheus. Those with severity "page" should wake the on-call engineer.
groups:
  - name: dle
    rules:
      - alert: DleNoLeader
        # The second part: no node gives any metrics.
        expr: max by (job) (dle_has_leader) == 0 or absent(dle_has_leader)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No node has a leader, so clients cannot write
          action: "Run dle status. Start the nodes that do not answer."
      - alert: DleNoSpareVoter
        expr: max by (job) (dle_spare_voters) == 0 and max by (job) (dle_voters) >= 3
        for: 5m
        labels: { severity: page }
        annotations:
          summary: If one more node fails, clients cannot write
          action: "Run dle status. It names the node that is missing and how to replace it."
      - alert: DleRequestsFail
        expr: |
          sum by (job) (rate(dle_requests_total{outcome=~"unavailable|unknown"}[5m]))
            > 0.01 * sum by (job) (rate(dle_requests_total[5m]))
          and sum by (job) (rate(dle_requests_total[5m])) > 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: More than 1 % of the requests fail
      - alert: DleDamage
        expr: dle_damaged > 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: The data of a node is damaged and not repaired yet
          action: "Run dle status. Look at the disk of the node."
      - alert: DleDiskSpace
        # Others may fill the disk as well, so a small store needs room too.
        # The first allocations of a new node are no trend, so a forecast needs 30 minutes.
        expr: |
          dle_disk_free_bytes < 0.15 * (dle_disk_free_bytes + dle_data_bytes)
          or dle_disk_free_bytes < 1e9
          or predict_linear(dle_disk_free_bytes[1h], 4 * 3600) < 0
            and dle_disk_free_bytes offset 30m
        for: 10m
        labels: { severity: page }
        annotations:
          summary: The disk of a node will be full soon
          action: "Enlarge the disk, or delete keys."
      - alert: DleClientsRefused
        # HTTP connections give way to newer ones, which is no fault.
        expr: |
          sum without (port, reason) (
            rate(dle_connections_refused_total{reason="limit", port!="http"}[5m])
          ) > 0
        for: 6m
        labels: { severity: page }
        annotations:
          summary: A node refuses clients because it has too many connections
          action: "Look for a client that leaks connections, or raise ulimit -n."
      - alert: DleFileDescriptors
        # Clients take at most 85 %, including the reserve.
        expr: dle_open_file_descriptors > 0.9 * dle_file_descriptors_limit
        for: 5m
        labels: { severity: page }
        annotations:
          summary: A node has few file descriptors left, and cannot write without them
          action: "Raise ulimit -n, and restart the node."
      - alert: DleHeap
        expr: dle_heap_bytes > 0.9 * dle_heap_limit_bytes
        for: 5m
        labels: { severity: page }
        annotations:
          summary: A node is about to run out of memory
          action: "Raise --max-old-space-size in NODE_OPTIONS, and restart the node."
      - alert: DleNodeDegraded
        expr: dle_degraded > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The node {{ $labels.instance }} is much slower than the others: {{ $labels.cause }}"
          action: "Run dle status. Give a node that is far away on purpose a lower --priority."
      - alert: DleManyConnections
        expr: sum without (port) (dle_connections) > 0.8 * dle_connections_limit
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A node has more than 80 % of the connections that it accepts
          action: "Look for a client that leaks connections, or raise ulimit -n."
      - alert: DleClientMemory
        expr: |
          dle_client_memory_bytes > 0.8 * dle_client_memory_limit_bytes
          or rate(dle_client_memory_refusals_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Clients use most of the memory that a node has for them
          action: "Look for clients that read slowly, or that hold large transactions or many subscriptions."
      - alert: DleCertificateExpires
        expr: dle_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        labels: { severity: page }
        annotations:
          summary: The certificate of a node expires within a week
          action: "Replace the file: the node takes it up within a minute."
      - alert: DleCertificateExpiresSoon
        expr: dle_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate of a node expires within 30 days
      - alert: DleMemberDown
        # One alert for each member, whatever number of nodes miss it.
        expr: max by (job, peer) (dle_member_reachable) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} cannot be reached"
      - alert: DleElections
        # Each election begins a term, also one that the same node wins again.
        expr: max by (job) (changes(dle_term[15m])) >= 4
        labels: { severity: warning }
        annotations:
          summary: The leader changes often
          action: "Look at dle_flush_duration_seconds and dle_event_loop_delay_seconds."
      - alert: DleSlowFlush
        expr: histogram_quantile(0.99, rate(dle_flush_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of a node is slow
      - alert: DleVerySlowFlush
        expr: histogram_quantile(0.99, rate(dle_flush_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: page }
        annotations:
          summary: Flushes (fsync) take as long as the election timeout
      - alert: DleSlowCommit
        expr: histogram_quantile(0.99, rate(dle_commit_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Writes take long to reach a quorum
      - alert: DleLag
        expr: dle_member_lag_entries > 10000 and deriv(dle_member_lag_entries[10m]) >= 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} does not catch up"
      - alert: DleNoBackup
        expr: time() - max by (job) (dle_backup_verified_timestamp_seconds) > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: No backup was verified for 26 hours
      - alert: DleNeverBackedUp
        expr: |
          max by (job) (dle_has_leader)
          unless max by (job) (dle_backup_verified_timestamp_seconds)
        for: 26h
        labels: { severity: warning }
        annotations:
          summary: No backup was ever verified
          action: "Run dle backup FILE --verify, each day."
