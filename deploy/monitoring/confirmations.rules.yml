# Prometheus alert rules for ESR's answers to completion files. docs/monitoring.md lists every alert.
groups:
  - name: esrbridge-confirmations
    rules:
      - alert: CompletionsOverdue
        expr: >-
          max by (vpd) (esrbridge_completions_overdue) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="answers-overdue"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: ESR has not answered {{ $value }} completions in time"
          description: "Ask ESR's service desk what became of the file."
          runbook_url: docs/confirmations.md#an-answer-is-overdue
      - alert: CompletionsOpenForAWeek
        expr: >-
          max by (vpd) (esrbridge_completions_oldest_open_seconds) > 7 * 86400
          unless on (vpd) esrbridge_attention_acknowledged{what="answers-overdue"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a completion has been open for more than a week"
          description: "Ask ESR's service desk what became of the file; then have its completions sent again."
          runbook_url: docs/confirmations.md#an-answer-is-overdue
      - alert: ConfirmationsUnmatched
        expr: >-
          max by (vpd) (esrbridge_confirmations_unmatched) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="answers-odd"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: {{ $value }} answers of ESR fit nothing or contradict others"
          description: "See what its code says."
          runbook_url: docs/confirmations.md#an-answer-is-odd
      - alert: CompletionsRefused
        # A counter appears with its first refusal, which is no increase to Prometheus.
        expr: >-
          sum by (vpd, code) (increase(esrbridge_completions_refused_total[1d])) > 0
          or sum by (vpd, code) (esrbridge_completions_refused_total unless esrbridge_completions_refused_total offset 1d)
        labels:
          severity: info
        annotations:
          summary: "Trust {{ $labels.vpd }}: ESR refused completions with {{ $labels.code }}"
          description: "See what its code says: most are sent again by themselves."
          runbook_url: docs/confirmations.md#a-completion-was-refused
