# Prometheus alert rules for dead letters. docs/runbook.md has an entry for each.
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
          summary: "Trust {{ $labels.vpd }}: a dead letter has been open for longer than the limit"
          description: "Fix the cause, then replay the record."
          runbook_url: docs/runbook.md#deadletterswaittoolong
      - alert: DeadLettersForgotten
        expr: >-
          max by (vpd) (esrbridge_dead_letter_oldest_seconds) > 259200
          unless on (vpd) esrbridge_attention_acknowledged{what="dead-letters"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a dead letter has been open for more than 3 days"
          description: "Fix the cause, then replay the record. Or put it on hold with a reason."
          runbook_url: docs/runbook.md#deadlettersforgotten
