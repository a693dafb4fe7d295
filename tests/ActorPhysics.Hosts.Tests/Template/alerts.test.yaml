# For "promtool test rules", beside the template's alerts.yaml.
rule_files: [alerts.yaml]
tests:
  - name: A stalled and a slow node are named with the reason, and a moment of slowness is silent
    interval: 1m
    input_series:
      - { series: 'actorphysics_unfit{job="actorphysics", instance="1", reason="sync"}', values: 0x4 2x9 }
      - { series: 'actorphysics_unfit{job="actorphysics", instance="2", reason="pause"}', values: 0x4 1x9 }
      - { series: 'actorphysics_unfit{job="actorphysics", instance="3", reason="loop"}', values: 0x9 1 0x3 }
    promql_expr_test:
      - expr: count by (alertname, instance, reason) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsNodeStalled", instance="1", reason="sync"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsNodeSlow", instance="2", reason="pause"}', value: 1 }
  - name: A restart is silent
    interval: 1m
    input_series:
      - { series: 'up{job="actorphysics", instance="1"}', values: 1 0 0 1x9 }
      - { series: 'actorphysics_health{job="actorphysics", instance="1"}', values: 0 stale _ 2 1 0x7 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
  - name: Nodes are down, unready, stuck and degraded, and recover
    interval: 1m
    input_series:
      - { series: 'up{job="actorphysics", instance="1"}', values: 0x14 1 }
      - { series: 'actorphysics_health{job="actorphysics", instance="1"}', values: _x15 0 }
      - { series: 'up{job="actorphysics", instance="2"}', values: 1x15 }
      - { series: 'actorphysics_health{job="actorphysics", instance="2"}', values: 2x14 0 }
      - { series: 'up{job="actorphysics", instance="3"}', values: 1x15 }
      - { series: 'actorphysics_health{job="actorphysics", instance="3"}', values: _x15 0 }
      - { series: 'up{job="actorphysics", instance="4"}', values: 1x15 }
      - { series: 'actorphysics_health{job="actorphysics", instance="4"}', values: 1x14 0 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsNodeDown"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsNodeNotReady"}', value: 2 }
          - { labels: '{alertname="ActorPhysicsNodeDegraded"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: A group has a leader while one replica knows it
    interval: 1m
    input_series:
      - { series: 'actorphysics_leaderless{job="actorphysics", instance="1", group="a"}', values: 1x9 }
      - { series: 'actorphysics_leaderless{job="actorphysics", instance="2", group="a"}', values: 0x4 1x4 }
      - { series: 'actorphysics_leaderless{job="actorphysics", instance="2", group="b"}', values: 0x9 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsNoLeader"}', value: 1 }
  - name: Each figure crosses its threshold
    interval: 1m
    input_series:
      - { series: 'actorphysics_quota_reached{job="actorphysics"}', values: 0x20 1x20 }
      - { series: 'actorphysics_quota_room_bytes{job="actorphysics", quota="memory"}', values: 21x20 19x20 }
      - { series: 'actorphysics_quota_limit_bytes{job="actorphysics", quota="memory"}', values: 100x41 }
      - { series: 'actorphysics_quota_room_bytes{job="actorphysics", quota="disk"}', values: 2000000000x20 1000000000x20 }
      - { series: 'actorphysics_requests_refused_total{job="actorphysics", reason="Overloaded"}', values: 0+30x20 720+120x20 }
      - { series: 'actorphysics_requests_refused_total{job="actorphysics", reason="NotLeader"}', values: 0+900x41 }
      - { series: 'actorphysics_client_refused_total{job="actorphysics", reason="Overloaded"}', values: 0+30x20 720+120x20 }
      - { series: 'actorphysics_connections_refused_total{job="actorphysics", reason="Tls"}', values: 0+15x20 360+60x20 }
      - { series: 'actorphysics_diverged{job="actorphysics"}', values: 0x20 1x20 }
      - { series: 'actorphysics_outbox_age_seconds{job="actorphysics"}', values: 590x20 610x20 }
      - { series: 'actorphysics_consumer_lag{job="actorphysics"}', values: 9000x20 11000x20 }
      - { series: 'actorphysics_entity_consumer_lag_seconds{job="actorphysics", type="order", consumer="report"}', values: 290x20 310x20 }
      - { series: 'actorphysics_clock_offset_seconds{job="actorphysics"}', values: 4x20 -6x20 }
      - { series: 'actorphysics_certificate_expiry_seconds{job="actorphysics"}', values: 700000x20 600000x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsQuotaReached"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsQuotaNear"}', value: 2 }
          - { labels: '{alertname="ActorPhysicsRequestsRefused"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsClientAtLimit"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsConnectionsRefused"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsStateDiverged"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsEffectsStuck"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsConsumerBehind"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsEntityConsumerBehind"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsWrongClock"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsCertificateExpiring"}', value: 1 }
  - name: One burst of failures at a caller, a handler and two destinations is reported, and passes
    interval: 1m
    input_series:
      - { series: 'actorphysics_client_failures_total{job="actorphysics", reason="TimedOut"}', values: _x10 1x20 }
      - { series: 'actorphysics_entity_call_duration_seconds_count{job="actorphysics", request="A", outcome="failed"}', values: _x10 1x20 }
      - { series: 'actorphysics_entity_call_duration_seconds_count{job="actorphysics", request="B", outcome="failed"}', values: 3x9 4x20 }
      - { series: 'actorphysics_entity_call_duration_seconds_count{job="actorphysics", request="C", outcome="refused"}', values: 0+9x30 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="model", outcome="failed"}', values: 0x9 60x20 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="mail", outcome="refused"}', values: 0x9 10x20 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="mail", outcome="done"}', values: 0x30 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="cards", outcome="done"}', values: 0+90x30 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="cards", outcome="refused"}', values: 0+9x30 }
      - { series: 'actorphysics_delivery_attempts_total{job="actorphysics", destination="cards", outcome="failed"}', values: 0+1x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, request, destination) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsRequestsFail"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsHandlerFails", request="A"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsHandlerFails", request="B"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsDestinationFails", destination="model"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsDestinationRefusesAll", destination="mail"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: An effect is given up
    interval: 1m
    input_series:
      - { series: 'actorphysics_outbox_dead{job="actorphysics"}', values: 0x9 1x9 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsEffectsStuck"}', value: 1 }
  - name: A paused queue is reported as paused, and others as late
    interval: 1m
    input_series:
      - { series: 'actorphysics_queue_age_seconds{job="actorphysics", destination="cards"}', values: 290x34 310x10 }
      - { series: 'actorphysics_queue_age_seconds{job="actorphysics", destination="$timers"}', values: 50x34 70x10 }
      - { series: 'actorphysics_queue_age_seconds{job="actorphysics", destination="mail"}', values: 900x45 }
      - { series: 'actorphysics_queue_paused{job="actorphysics", destination="mail"}', values: 1x45 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 29m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 44m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsDestinationBehind"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsTimersLate"}', value: 1 }
          - { labels: '{alertname="ActorPhysicsQueuePaused"}', value: 1 }
  - name: A backup is missing at first, counts after a restart, and grows old
    interval: 1m
    input_series:
      - { series: 'up{job="actorphysics"}', values: 1x1700 }
      - { series: 'actorphysics_health{job="actorphysics"}', values: 0x1700 }
      - { series: 'actorphysics_backup_timestamp_seconds{job="actorphysics"}', values: _x120 7200x600 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsBackupOld"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 28h10m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsBackupOld"}', value: 1 }
  - name: Continuous backup replaces the nightly one, and a node that keeps restarting does not hide its age
    interval: 1m
    input_series:
      - { series: 'up{job="actorphysics"}', values: 1x100 }
      - { series: 'actorphysics_health{job="actorphysics"}', values: 0x100 }
      - { series: 'actorphysics_archive_age_seconds{job="actorphysics", instance="1"}', values: 3x80 60+60x19 }
      - { series: 'actorphysics_archive_age_seconds{job="actorphysics", instance="2"}', values: 3x100 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="ActorPhysicsArchiveBehind"}', value: 1 }
