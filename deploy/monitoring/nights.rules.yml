# Prometheus alert rules for scheduled steps. docs/runbook.md has an entry for each.
groups:
  - name: esrbridge-nights
    rules:
      - alert: NightlyStepLate
        expr: >-
          max by (service, step, vpd) (esrbridge_late_steps) > 0 unless on (vpd, step)
          label_replace(esrbridge_attention_acknowledged{what="step-late"}, "step", "$1", "code", "(.*)")
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: step {{ $labels.step }} in {{ $labels.service }} did not finish on time"
          description: "Check what is blocking the step. Fix the cause, then run the step."
          runbook_url: docs/runbook.md#nightlysteplate
      - alert: CompletionFileLate
        expr: >-
          max by (vpd) (esrbridge_late_steps{step="completion-file"}) > 0
          unless on (vpd) esrbridge_attention_acknowledged{what="step-late", code="completion-file"}
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: tonight's completion file has not been sent to ESR"
          description: "Check what is blocking the step. Fix the cause, then run the step."
          runbook_url: docs/runbook.md#completionfilelate
