# Prometheus alert rules for dead letters. docs/monitoring.md lists every alert.
groups:
  - name: esrbridge-dead-letters
    rules:
      - alert: DeadLettersWaitTooLong
        expr: >-
          max by (vpd) (esrbridge_dead_letter_alarm) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="dead-letters"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a dead letter has been open for longer than it may be"
          description: "Fix the cause, and replay it."
          runbook_url: docs/dead-letters.md#an-alert-came
      - alert: DeadLettersForgotten
        expr: >-
          max by (vpd) (esrbridge_dead_letter_oldest_seconds) > 259200
          unless on (vpd) esrbridge_attention_acknowledged{what="dead-letters"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a dead letter has been open for more than three days"
          description: "Fix the cause and replay it, or hold it with a reason."
          runbook_url: docs/dead-letters.md#an-alert-came
