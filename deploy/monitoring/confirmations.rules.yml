# Prometheus alert rules for ESR's confirmations of completion files. docs/runbook.md has an entry for each.
groups:
  - name: esrbridge-confirmations
    rules:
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
