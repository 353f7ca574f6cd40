# Prometheus alert rules for the services themselves. docs/runbook.md has an entry for each.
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
          summary: "{{ $labels.service }} is not responding"
          description: "Check its log to see why it stopped, then start it."
          runbook_url: docs/runbook.md#servicedown
      - alert: ServiceHangs
        expr: max by (service, loop) (esrbridge_loop_stuck) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service }} is stuck in {{ $labels.loop }} and is not waiting for a dependency"
          description: "Save the service's log, then restart it."
          runbook_url: docs/runbook.md#servicehangs
      - alert: ServiceWaits
        expr: max by (service, code) (esrbridge_loops_waiting_for) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service }} is blocked: {{ $labels.code }}"
          description: "Fix the problem shown by the error code (docs/reference/codes.md). Processing resumes automatically."
          runbook_url: docs/runbook.md#servicewaits
      - alert: MessagesOld
        expr: max by (service, queue) (esrbridge_queue_seconds) > 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.queue }} is behind by {{ $value | humanizeDuration }}"
          description: "Check whether the service is waiting for anything. If it is just slow, run more replicas."
          runbook_url: docs/runbook.md#messagesold
      - alert: MessagesUnpublished
        expr: max by (service) (esrbridge_outbox_seconds) > 900
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service }} has been unable to publish a message for {{ $value | humanizeDuration }}"
          description: "Check the service's /health/ready to see why the broker is not accepting it."
          runbook_url: docs/runbook.md#messagesunpublished
      - alert: GatesShut
        expr: max by (vpd) (esrbridge_gates_waiting) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: complete files still waiting for their events: {{ $value }}"
          description: "Check whether the services are waiting for anything, and whether a queue is behind."
          runbook_url: docs/runbook.md#gatesshut
      - alert: GatesForced
        # The counter first appears with the first file, and increase() does not count that.
        expr: >-
          sum by (vpd) (increase(esrbridge_gates_forced_total[1d])) > 0
          or sum by (vpd) (esrbridge_gates_forced_total unless esrbridge_gates_forced_total offset 1d)
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: timed out waiting for a file's events and continued without them"
          description: "Resync the trust. Accounts or training may be missing."
          runbook_url: docs/runbook.md#gatesforced
      - alert: FiguresUnread
        expr: max by (service, kind) (esrbridge_figures_unread) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service }} cannot collect its metrics ({{ $labels.kind }}), so other alerts may not fire"
          description: "Search the service's log for `metrics collection failed`."
          runbook_url: docs/runbook.md#figuresunread
      - alert: ConnectionWaits
        expr: max by (job, vpd, folder) (esrbridge_connection_waiting) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: cannot transfer files to or from {{ $labels.folder }} ({{ $labels.job }})"
          description: "Find the connection error in the log, then fix it with the team that runs the server."
          runbook_url: docs/runbook.md#connectionwaits
