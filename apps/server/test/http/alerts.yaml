# promtool test rules: what each illness of a cluster sets off, and what it does not.
rule_files: [../../../../deploy/alerts.yaml]
evaluation_interval: 30s
tests:
  - name: a healthy cluster is silent
    interval: 30s
    input_series:
      - { series: 'dle_has_leader{job="dle",instance="1"}', values: "1x60" }
      - { series: 'dle_spare_voters{job="dle",instance="1"}', values: "1x60" }
      - { series: 'dle_voters{job="dle",instance="1"}', values: "3x60" }
      - { series: 'dle_term{job="dle",instance="1"}', values: "2x60" }
      - { series: 'dle_disk_free_bytes{job="dle",instance="1"}', values: "5e10x60" }
      - { series: 'dle_data_bytes{job="dle",instance="1"}', values: "1e9x60" }
      - {
          series: 'dle_requests_total{job="dle",instance="1",op="put",outcome="ok"}',
          values: "0+3000x60",
        }
      - {
          series: 'dle_requests_total{job="dle",instance="1",op="put",outcome="refused"}',
          values: "0+3000x60",
        }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname!="DleNeverBackedUp"})', eval_time: 25m, exp_samples: [] }

  - name: no node gives metrics
    interval: 30s
    input_series: [{ series: 'dle_has_leader{job="dle",instance="1"}', values: "1 1 stale" }]
    alert_rule_test:
      - eval_time: 5m
        alertname: DleNoLeader
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: No node has a leader, so clients cannot write
              action: Run dle status. Start the nodes that do not answer.

  - name: others fill the disk of a small store, a member is down, and the same node wins each election
    interval: 30s
    input_series:
      - { series: 'dle_disk_free_bytes{job="dle",instance="1"}', values: "5e8x60" }
      - { series: 'dle_data_bytes{job="dle",instance="1"}', values: "1e8x60" }
      - { series: 'dle_member_reachable{job="dle",instance="1",peer="3"}', values: "0x60" }
      - { series: 'dle_member_reachable{job="dle",instance="2",peer="3"}', values: "0x60" }
      - { series: 'dle_member_reachable{job="dle",instance="1",peer="2"}', values: "1x60" }
      - { series: 'dle_member_reachable{job="dle",instance="4",peer="2"}', values: "0x60" }
      - { series: 'dle_term{job="dle",instance="1"}', values: "2+1x60" }
      - { series: 'dle_has_leader{job="dle",instance="1"}', values: "1x60" }
    promql_expr_test:
      - expr: 'count by (alertname, peer) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="DleDiskSpace"}', value: 1 }
          - { labels: '{alertname="DleMemberDown", peer="3"}', value: 1 }
          - { labels: '{alertname="DleElections"}', value: 1 }

  - name: one node allocates its first files, and the disk of another one fills steadily
    interval: 1m
    input_series:
      - { series: 'dle_disk_free_bytes{job="dle",instance="1"}', values: "2e9-4e7x8 1.68e9x60" }
      - { series: 'dle_disk_free_bytes{job="dle",instance="2"}', values: "8e9-4e7x60" }
    promql_expr_test:
      - expr: 'count by (instance) (ALERTS{alertname="DleDiskSpace",alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
      - expr: 'count by (instance) (ALERTS{alertname="DleDiskSpace",alertstate="firing"})'
        eval_time: 45m
        exp_samples: [{ labels: '{instance="2"}', value: 1 }]

  - name: no spare voter, as only the leader knows, and requests that fail
    interval: 30s
    input_series:
      - { series: 'dle_has_leader{job="dle",instance="1"}', values: "1x60" }
      - { series: 'dle_spare_voters{job="dle",instance="1"}', values: "0x60" }
      - { series: 'dle_voters{job="dle",instance="2"}', values: "3x60" }
      - {
          series: 'dle_requests_total{job="dle",instance="1",op="put",outcome="ok"}',
          values: "0+900x60",
        }
      - {
          series: 'dle_requests_total{job="dle",instance="1",op="put",outcome="unknown"}',
          values: "0+30x60",
        }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="DleNoSpareVoter"}', value: 1 }
          - { labels: '{alertname="DleRequestsFail"}', value: 1 }

  - name: node 1 is short of everything, and node 2 has had one burst and closes idle HTTP connections
    interval: 30s
    input_series:
      - { series: 'dle_has_leader{job="dle",instance="1"}', values: "1x60" }
      - { series: 'dle_connections{job="dle",instance="1",port="dle"}', values: "400x60" }
      - { series: 'dle_connections{job="dle",instance="1",port="redis"}', values: "368x60" }
      - { series: 'dle_connections_limit{job="dle",instance="1"}', values: "768x60" }
      - {
          series: 'dle_connections_refused_total{job="dle",instance="1",port="redis",reason="limit"}',
          values: "0+5x60",
        }
      - { series: 'dle_open_file_descriptors{job="dle",instance="1"}', values: "1000x60" }
      - { series: 'dle_file_descriptors_limit{job="dle",instance="1"}', values: "1024x60" }
      - { series: 'dle_heap_bytes{job="dle",instance="1"}', values: "1.9e9x60" }
      - { series: 'dle_degraded{job="dle",instance="1",cause="disk"}', values: "1x60" }
      - { series: 'dle_degraded{job="dle",instance="2",cause="disk"}', values: "0x38 1 1 0x20" }
      - { series: 'dle_heap_limit_bytes{job="dle",instance="1"}', values: "2e9x60" }
      - { series: 'dle_client_memory_bytes{job="dle",instance="1"}', values: "1e6x60" }
      - { series: 'dle_client_memory_limit_bytes{job="dle",instance="1"}', values: "2.6e8x60" }
      - { series: 'dle_client_memory_refusals_total{job="dle",instance="1"}', values: "0+1x60" }
      - { series: 'dle_connections{job="dle",instance="2",port="dle"}', values: "300x60" }
      - { series: 'dle_connections{job="dle",instance="2",port="redis"}', values: "300x60" }
      - { series: 'dle_connections_limit{job="dle",instance="2"}', values: "768x60" }
      - {
          series: 'dle_connections_refused_total{job="dle",instance="2",port="redis",reason="limit"}',
          values: "0x31 50x28",
        }
      - { series: 'dle_open_file_descriptors{job="dle",instance="2"}', values: "700x60" }
      - { series: 'dle_file_descriptors_limit{job="dle",instance="2"}', values: "1024x60" }
      - { series: 'dle_heap_bytes{job="dle",instance="2"}', values: "1e9x60" }
      - { series: 'dle_heap_limit_bytes{job="dle",instance="2"}', values: "2e9x60" }
      - { series: 'dle_client_memory_bytes{job="dle",instance="2"}', values: "1e8x60" }
      - { series: 'dle_client_memory_limit_bytes{job="dle",instance="2"}', values: "2.6e8x60" }
      - { series: 'dle_client_memory_refusals_total{job="dle",instance="2"}', values: "0x31 9x28" }
      - {
          series: 'dle_connections_refused_total{job="dle",instance="2",port="http",reason="limit"}',
          values: "0+5x60",
        }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="DleClientsRefused", instance="1"}', value: 1 }
          - { labels: '{alertname="DleFileDescriptors", instance="1"}', value: 1 }
          - { labels: '{alertname="DleNodeDegraded", instance="1"}', value: 1 }
          - { labels: '{alertname="DleHeap", instance="1"}', value: 1 }
          - { labels: '{alertname="DleManyConnections", instance="1"}', value: 1 }
          - { labels: '{alertname="DleClientMemory", instance="1"}', value: 1 }
