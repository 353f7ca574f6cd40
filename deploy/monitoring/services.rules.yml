# Prometheus alert rules for the services themselves. docs/monitoring.md lists every alert.
groups:
  - name: esrbridge-services
    rules:
      - alert: ServiceDown
        expr: >-
          absent(esrbridge_outbox_rows{service="ingest"})
          or absent(esrbridge_outbox_rows{service="people"})
          or absent(esrbridge_outbox_rows{service="competency"})
          or absent(esrbridge_outbox_rows{service="outbound"})
          or absent(esrbridge_outbox_rows{service="confirmations"})
          or absent(esrbridge_outbox_rows{service="console"})
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "No process of {{ $labels.service }} answers"
          description: "Start it; its log says why it ended."
          runbook_url: docs/operating.md#a-service-is-down
      - alert: ServiceHangs
        expr: max by (service, loop) (esrbridge_loop_stuck) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service }} makes no progress with {{ $labels.loop }}, and waits for nothing"
          description: "Start the service again, and keep its log."
          runbook_url: docs/operating.md#a-service-is-down
      - alert: ServiceWaits
        expr: max by (service, code) (esrbridge_loops_waiting_for) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service }} cannot work: {{ $labels.code }}"
          description: "Mend what the code names (docs/codes.md). Work goes on by itself."
          runbook_url: docs/operating.md#when-something-is-down
      - alert: MessagesOld
        expr: max by (service, queue) (esrbridge_queue_seconds) > 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.queue }} is behind by {{ $value | humanizeDuration }}"
          description: "See what the service waits for. If it is only slow, run more replicas of it."
          runbook_url: docs/operating.md#when-something-is-down
      - alert: MessagesUnpublished
        expr: max by (service) (esrbridge_outbox_seconds) > 900
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service }} has not got rid of a message for {{ $value | humanizeDuration }}"
          description: "See in /health/ready of the service why the broker does not take it."
          runbook_url: docs/operating.md#when-something-is-down
      - alert: GatesShut
        expr: max by (vpd) (esrbridge_gates_waiting) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: complete files that still wait for events on their way: {{ $value }}"
          description: "See what the services wait for, and whether a queue is behind."
          runbook_url: docs/operating.md#when-something-is-down
      - alert: GatesForced
        # A counter appears with its first file, which is no increase to Prometheus.
        expr: >-
          sum by (vpd) (increase(esrbridge_gates_forced_total[1d])) > 0
          or sum by (vpd) (esrbridge_gates_forced_total unless esrbridge_gates_forced_total offset 1d)
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: events of a file never came, and what rests on it has begun without them"
          description: "Have the trust told again: accounts or training may be missing."
          runbook_url: docs/operating.md#after-a-lost-broker
      - alert: FiguresUnread
        expr: max by (service, kind) (esrbridge_figures_unread) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service }} cannot read its figures ({{ $labels.kind }}): other alerts may be missing"
          description: "Look for `figures not read` in the service's log."
          runbook_url: docs/monitoring.md#metrics
      - alert: SettingsFaulty
        expr: >-
          max by (vpd) (esrbridge_settings_faults) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="settings"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }} keeps its former settings: what the files say cannot be used"
          description: "Run `esrbridge check`, and correct what it names."
          runbook_url: docs/operating.md#changing-the-settings-of-trusts
      - alert: ConnectionWaits
        expr: max by (job, vpd, folder) (esrbridge_connection_waiting) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files for or from {{ $labels.folder }} cannot be carried ({{ $labels.job }})"
          description: "See what the log says of the connection, and put that right with whoever runs the server."
          runbook_url: docs/connections.md#when-something-fails
