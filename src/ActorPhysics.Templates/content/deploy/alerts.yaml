# Prometheus alert rules. Give each cluster a scrape job of its own, whose name begins with "actorphysics".
groups:
  - name: actorphysics
    rules:
      - alert: ActorPhysicsNodeDown
        expr: up{job=~"actorphysics.*"} == 0
        for: 3m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not answer. Start it again; if its disk is lost, start it empty." }
      - alert: ActorPhysicsNodeNotReady
        expr: up{job=~"actorphysics.*"} == 1 unless on (job, instance) actorphysics_health < 2
        for: 3m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is not ready, or is stuck. Run actorphysics diagnose." }
      - alert: ActorPhysicsNodeDegraded
        expr: actorphysics_health == 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is degraded. Run actorphysics diagnose." }
      - alert: ActorPhysicsNodeStalled
        expr: actorphysics_unfit == 2
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is stalled ({{ $labels.reason }}). Check its disk, and stop no other node." }
      - alert: ActorPhysicsNodeSlow
        expr: avg_over_time((actorphysics_unfit == bool 1)[5m:15s]) > 0.5
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is much slower than its peers ({{ $labels.reason }}). Run actorphysics diagnose." }
      - alert: ActorPhysicsNoLeader
        expr: count by (job) (min by (job, group) (actorphysics_leaderless) > 0)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} group(s) of {{ $labels.job }} cannot serve. Bring their nodes back." }
      - alert: ActorPhysicsQuotaReached
        expr: sum by (job, instance) (actorphysics_quota_reached) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} refuses growth. Delete data or raise the quota." }
      - alert: ActorPhysicsQuotaNear
        expr: actorphysics_quota_room_bytes / actorphysics_quota_limit_bytes < 0.2 or actorphysics_quota_room_bytes{quota="disk"} < 2^30
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is close to its {{ $labels.quota }} quota." }
      - alert: ActorPhysicsRequestsRefused
        expr: sum by (job, reason) (rate(actorphysics_requests_refused_total{reason=~"Overloaded|NotAuthorized|TooLarge|ResultTooLarge"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.job }} keeps refusing requests as {{ $labels.reason }}." }
      # The first failure of a kind creates its series, so increase() misses it. The second half of these two rules does not.
      - alert: ActorPhysicsRequestsFail
        expr: >-
          count by (job, reason) (
            increase(actorphysics_client_failures_total[5m]) > 0
            or (actorphysics_client_failures_total unless actorphysics_client_failures_total offset 5m))
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Callers of {{ $labels.job }} got no answer ({{ $labels.reason }}). Run actorphysics diagnose." }
      - alert: ActorPhysicsHandlerFails
        expr: >-
          count by (job, type, request) (
            increase(actorphysics_entity_call_duration_seconds_count{outcome="failed"}[5m]) > 0
            or (actorphysics_entity_call_duration_seconds_count{outcome="failed"}
              unless actorphysics_entity_call_duration_seconds_count offset 5m))
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.request }} of {{ $labels.type }} has failed. The nodes' logs have the exception." }
      - alert: ActorPhysicsDestinationFails
        expr: >-
          sum by (job, destination) (increase(actorphysics_delivery_attempts_total{outcome="failed"}[5m]))
          / sum by (job, destination) (increase(actorphysics_delivery_attempts_total[5m])) > 0.05
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $value | humanizePercentage }} of the attempts at {{ $labels.destination }} fail. The nodes' logs name the cause." }
      - alert: ActorPhysicsDestinationRefusesAll
        expr: >-
          sum by (job, destination) (increase(actorphysics_delivery_attempts_total{outcome="refused"}[5m])) >= 5
          unless sum by (job, destination) (increase(actorphysics_delivery_attempts_total{outcome="done"}[5m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.destination }} refuses every call. Check its key and its address." }
      - alert: ActorPhysicsClientAtLimit
        expr: sum by (job, instance, reason) (rate(actorphysics_client_refused_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The client in {{ $labels.instance }} keeps refusing requests as {{ $labels.reason }}." }
      - alert: ActorPhysicsConnectionsRefused
        expr: sum by (job, instance, reason) (rate(actorphysics_connections_refused_total[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} keeps refusing connections ({{ $labels.reason }}). See its log." }
      - alert: ActorPhysicsStateDiverged
        expr: sum by (job, instance) (actorphysics_diverged) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "A state on {{ $labels.instance }} differs from its peers'. Run actorphysics diagnose." }
      - alert: ActorPhysicsEffectsStuck
        expr: max by (job) (actorphysics_outbox_age_seconds) > 600 or max by (job) (actorphysics_outbox_dead) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Effects of {{ $labels.job }} are late or were given up. Run actorphysics outbox." }
      - alert: ActorPhysicsDestinationBehind
        expr: max by (job, destination) (actorphysics_queue_age_seconds{destination!="$timers"} unless actorphysics_queue_paused == 1) > 300
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Work for {{ $labels.destination }} has waited for {{ $value }} s. The nodes' logs name the cause." }
      - alert: ActorPhysicsTimersLate
        expr: max by (job) (actorphysics_queue_age_seconds{destination="$timers"} unless actorphysics_queue_paused == 1) > 60
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Timers of {{ $labels.job }} are {{ $value }} s late. Run actorphysics diagnose." }
      - alert: ActorPhysicsQueuePaused
        expr: max by (job) (actorphysics_queue_paused or actorphysics_outbox_held) > 0
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "Timers or calls of {{ $labels.job }} are still paused or await a release. Run actorphysics outbox and actorphysics waiting." }
      - alert: ActorPhysicsConsumerBehind
        expr: max by (job, space, consumer) (actorphysics_consumer_lag) > 10000
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The consumer {{ $labels.consumer }} in {{ $labels.space }} is {{ $value }} events behind." }
      - alert: ActorPhysicsEntityConsumerBehind
        expr: max by (job, type, consumer) (actorphysics_entity_consumer_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The consumer {{ $labels.consumer }} of {{ $labels.type }} is {{ $value }} s behind. Read the log of its process." }
      - alert: ActorPhysicsWrongClock
        expr: abs(actorphysics_clock_offset_seconds) > 5
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The clock of {{ $labels.instance }} is {{ $value }} s off the other nodes'. Correct it." }
      - alert: ActorPhysicsCertificateExpiring
        expr: actorphysics_certificate_expiry_seconds < 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "A certificate of {{ $labels.instance }} expires within a week. Renew it." }
      - alert: ActorPhysicsArchiveBehind
        expr: max by (job) (actorphysics_archive_age_seconds) > 120
        for: 3m
        labels: { severity: critical }
        annotations: { summary: "The last restore point of {{ $labels.job }} is {{ $value }} s old. Run actorphysics health." }
      # A node forgets the last backup when it restarts, so this looks at earlier samples too. Continuous backup has the rule above.
      - alert: ActorPhysicsBackupOld
        expr: >-
          count by (job) (up{job=~"actorphysics.*"})
          unless time() - max by (job) (max_over_time(actorphysics_backup_timestamp_seconds[25h])) < 25 * 3600
          unless count by (job) (actorphysics_archive_age_seconds)
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.job }} has had no backup for more than a day." }
