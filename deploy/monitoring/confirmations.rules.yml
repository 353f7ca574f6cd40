# Prometheus alert rules for ESR's confirmations of completion files. docs/runbook.md has an entry for each.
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
          summary: "Trust {{ $labels.vpd }}: completions with an overdue confirmation from ESR: {{ $value }}"
          description: "Ask the ESR service desk what happened to the file."
          runbook_url: docs/runbook.md#completionsoverdue
      - alert: CompletionsOpenForAWeek
        expr: >-
          max by (vpd) (esrbridge_completions_oldest_open_seconds) > 7 * 86400
          unless on (vpd) esrbridge_attention_acknowledged{what="answers-overdue"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a completion has been awaiting confirmation for more than a week"
          description: "Ask the ESR service desk what happened to the file, then resend its completions."
          runbook_url: docs/runbook.md#completionsopenforaweek
      - alert: ConfirmationsUnmatched
        expr: >-
          max by (vpd) (esrbridge_confirmations_unmatched) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="answers-odd"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: unmatched or conflicting confirmations from ESR: {{ $value }}"
          description: "Follow the advice for its code."
          runbook_url: docs/runbook.md#confirmationsunmatched
      - alert: CompletionsRefused
        # The counter first appears at the first rejection, and increase() does not count that.
        expr: >-
          sum by (vpd, code) (increase(esrbridge_completions_refused_total[1d])) > 0
          or sum by (vpd, code) (esrbridge_completions_refused_total unless esrbridge_completions_refused_total offset 1d)
        labels:
          severity: info
        annotations:
          summary: "Trust {{ $labels.vpd }}: ESR rejected completions with {{ $labels.code }}"
          description: "Follow the advice for the code. Most completions are resent automatically."
          runbook_url: docs/runbook.md#completionsrefused
