# Test cases for `promtool test rules`. Times cover one night; `_` is a failed scrape.
rule_files: [attention.rules.yml, services.rules.yml, confirmations.rules.yml]
evaluation_interval: 1m
tests:
  - name: a service with no responding process is reported by name after ten minutes
    interval: 1m
    input_series:
      - {series: 'esrbridge_outbox_rows{service="ingest", instance="a"}', values: "0x9 _x30"}
      - {series: 'esrbridge_outbox_rows{service="ingest", instance="b"}', values: "0x19 _x30"}
      - {series: 'esrbridge_outbox_rows{service="people"}', values: "0x60"}
      - {series: 'esrbridge_outbox_rows{service="competency"}', values: "0x60"}
      - {series: 'esrbridge_outbox_rows{service="outbound"}', values: "0x60"}
      - {series: 'esrbridge_outbox_rows{service="confirmations"}', values: "0x60"}
      - {series: 'esrbridge_outbox_rows{service="console"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 29m, alertname: ServiceDown, exp_alerts: []}
      - eval_time: 40m
        alertname: ServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, service: ingest}
            exp_annotations:
              summary: "ingest is not responding"
              description: "Check its log to see why it stopped, then start it."
              runbook_url: docs/runbook.md#servicedown

  - name: a short wait for the database raises nothing, a long one pages once however many replicas wait
    interval: 1m
    input_series:
      - {series: 'esrbridge_loops_waiting_for{service="people", code="DATABASE_UNAVAILABLE", instance="a"}', values: "3x5 0x10 3x30"}
      - {series: 'esrbridge_loops_waiting_for{service="people", code="DATABASE_UNAVAILABLE", instance="b"}', values: "2x5 0x10 2x30"}
    alert_rule_test:
      - {eval_time: 14m, alertname: ServiceWaits, exp_alerts: []}
      - {eval_time: 30m, alertname: ServiceWaits, exp_alerts: []}
      - eval_time: 35m
        alertname: ServiceWaits
        exp_alerts:
          - exp_labels: {severity: critical, service: people, code: DATABASE_UNAVAILABLE}
            exp_annotations:
              summary: "people is blocked: DATABASE_UNAVAILABLE"
              description: "Fix the problem shown by the error code (docs/reference/codes.md). Processing resumes automatically."
              runbook_url: docs/runbook.md#servicewaits

  - name: a file that never arrived raises a ticket, and a feed that is silent for days pages
    interval: 1m
    input_series:
      - {series: 'esrbridge_attention{vpd="991", what="file-late", code="", instance="a"}', values: "1x20"}
      - {series: 'esrbridge_attention{vpd="991", what="file-late", code="", instance="b"}', values: "1x20"}
      - {series: 'esrbridge_attention{vpd="992", what="feed-silent", code=""}', values: "1x20"}
    alert_rule_test:
      - eval_time: 6m
        alertname: FileLate
        exp_alerts:
          - exp_labels: {severity: warning, vpd: "991"}
            exp_annotations:
              summary: "Trust 991: an expected file has not arrived (1 in total)"
              description: Ask the ESR service desk for the file.
              runbook_url: docs/runbook.md#filelate
      - eval_time: 6m
        alertname: FeedSilent
        exp_alerts:
          - exp_labels: {severity: critical, vpd: "992"}
            exp_annotations:
              summary: "Trust 992: no files have arrived from ESR for several days (1 in total)"
              description: Check that the bridge can access the ESR files, then contact the ESR service desk.
              runbook_url: docs/runbook.md#feedsilent

  - name: an LMS that rejects the bridge raises a ticket despite retries, and pages after a day
    interval: 5m
    input_series:
      - {series: 'esrbridge_attention{vpd="991", what="lms-waits", code="LMS_MISCONFIGURED token-refused"}', values: "1 1 _ 1 1 _ 1x400"}
      - {series: 'esrbridge_attention{vpd="992", what="lms-waits", code="LMS_UNAVAILABLE"}', values: "1 1 _x400"}
    alert_rule_test:
      - {eval_time: 25m, alertname: LmsWaits, exp_alerts: []}
      - eval_time: 35m
        alertname: LmsWaits
        exp_alerts:
          - exp_labels: {severity: warning, vpd: "991", code: LMS_MISCONFIGURED token-refused}
            exp_annotations:
              summary: "Trust 991: the LMS or its folder is unavailable, or rejects the bridge's requests (1 in total; LMS_MISCONFIGURED token-refused)"
              description: Run `esrbridge doctor`, and follow its advice. The work that waits then continues by itself.
              runbook_url: docs/runbook.md#lmswaits
      - {eval_time: 23h, alertname: LmsShutForADay, exp_alerts: []}
      - eval_time: 25h
        alertname: LmsShutForADay
        exp_alerts:
          - exp_labels: {severity: critical, vpd: "991"}
            exp_annotations:
              summary: "Trust 991: LMS updates have been paused for a day, so starters have no account and leavers are not suspended"
              description: Run `esrbridge doctor`, and follow its advice. The work that waits then continues by itself.
              runbook_url: docs/runbook.md#lmsshutforaday

  - name: a held file raises nothing if its predecessor arrives within two hours, and pages after a day
    interval: 5m
    input_series:
      - {series: 'esrbridge_attention{vpd="991", what="file-held", code="F006"}', values: "1x20 _x400"}
      - {series: 'esrbridge_attention{vpd="992", what="file-held", code="F018"}', values: "1x400"}
      - {series: 'esrbridge_attention_seconds{vpd="992", what="file-held", code="F018"}', values: "0+300x400"}
    alert_rule_test:
      - {eval_time: 110m, alertname: FileHeld, exp_alerts: []}
      - eval_time: 130m
        alertname: FileHeld
        exp_alerts:
          - exp_labels: {severity: warning, vpd: "992", code: F018}
            exp_annotations:
              summary: "Trust 992: a file is on hold and has not been applied (1 in total; F018)"
              description: It leaves out many people. Ask ESR whether it is complete, and release it if so. If it is not, discard it and request another.
              runbook_url: docs/runbook.md#fileheld
      - {eval_time: 24h, alertname: FilesHeldForADay, exp_alerts: []}
      - eval_time: 25h
        alertname: FilesHeldForADay
        exp_alerts:
          - exp_labels: {severity: critical, vpd: "992"}
            exp_annotations:
              summary: "Trust 992: a file has been on hold for a day and may be blocking later files"
              description: Read why it is held. Then release or discard it, or get the missing or complete file.
              runbook_url: docs/runbook.md#filesheldforaday

  - name: a queue that is an hour behind raises a ticket
    interval: 1m
    input_series:
      - {series: 'esrbridge_queue_seconds{service="people", queue="people.records"}', values: "3000+60x60"}
    alert_rule_test:
      - {eval_time: 15m, alertname: MessagesOld, exp_alerts: []}
      - eval_time: 25m
        alertname: MessagesOld
        exp_alerts:
          - exp_labels: {severity: warning, service: people, queue: people.records}
            exp_annotations:
              summary: Queue people.records is behind by 1h 15m 0s
              description: "Check whether the service is waiting for anything. If it is just slow, run more replicas."
              runbook_url: docs/runbook.md#messagesold

  - name: the first rejection with a code is reported for a day, like later ones
    interval: 5m
    input_series:
      - {series: 'esrbridge_completions_refused_total{vpd="991", code="B202"}', values: "_x10 1x600"}
    alert_rule_test:
      - {eval_time: 45m, alertname: CompletionsRefused, exp_alerts: []}
      - eval_time: 2h
        alertname: CompletionsRefused
        exp_alerts:
          - exp_labels: {severity: info, vpd: "991", code: B202}
            exp_annotations:
              summary: "Trust 991: ESR rejected completions with B202"
              description: "Follow the advice for the code. Most completions are resent automatically."
              runbook_url: docs/runbook.md#completionsrefused
      - {eval_time: 26h, alertname: CompletionsRefused, exp_alerts: []}

  - name: a file whose events never arrived raises a ticket, even if it is the trust's first
    interval: 5m
    input_series:
      - {series: 'esrbridge_gates_forced_total{vpd="991"}', values: "_x10 1x600"}
      - {series: 'esrbridge_gates_waiting{vpd="992"}', values: "1x10 0x600"}
    alert_rule_test:
      - {eval_time: 45m, alertname: GatesForced, exp_alerts: []}
      - eval_time: 2h
        alertname: GatesForced
        exp_alerts:
          - exp_labels: {severity: warning, vpd: "991"}
            exp_annotations:
              summary: "Trust 991: timed out waiting for a file's events and continued without them"
              description: "Resync the trust. Accounts or training may be missing."
              runbook_url: docs/runbook.md#gatesforced
      - {eval_time: 3h, alertname: GatesShut, exp_alerts: []}

  - name: a night without issues raises nothing
    interval: 5m
    input_series:
      - {series: 'esrbridge_outbox_rows{service="ingest"}', values: "0 900 20 0x200"}
      - {series: 'esrbridge_outbox_rows{service="people"}', values: "0x200"}
      - {series: 'esrbridge_outbox_rows{service="competency"}', values: "0x200"}
      - {series: 'esrbridge_outbox_rows{service="outbound"}', values: "0x200"}
      - {series: 'esrbridge_outbox_rows{service="confirmations"}', values: "0x200"}
      - {series: 'esrbridge_outbox_rows{service="console"}', values: "0x200"}
      - {series: 'esrbridge_outbox_seconds{service="ingest"}', values: "0 200 600 0x200"}
      - {series: 'esrbridge_queue_seconds{service="people", queue="people.records"}', values: "0 300 900 1800 600 0x200"}
      - {series: 'esrbridge_loops_waiting_for{service="people", code="DATABASE_BUSY"}', values: "0 1 0x200"}
      - {series: 'esrbridge_loop_stuck{service="people", loop="people.records"}', values: "0x200"}
      - {series: 'esrbridge_figures_unread{service="people", kind="queues"}', values: "0 1 0x200"}
      - {series: 'esrbridge_late_steps{service="outbound", step="completion-file", vpd="991"}', values: "0x200"}
      - {series: 'esrbridge_attention{vpd="991", what="lms-waits", code="LMS_UNAVAILABLE"}', values: "1 1 _x200"}
      - {series: 'esrbridge_dead_letter_alarm{vpd="991"}', values: "0x200"}
      - {series: 'esrbridge_completions_overdue{vpd="991"}', values: "0x200"}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 15m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 1h, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 12h, exp_samples: []}

  - name: an acknowledged issue raises no alert, and the same issue with another code or in another trust does
    interval: 1m
    input_series:
      - {series: 'esrbridge_attention{vpd="991", what="file-quarantined", code="F002", service="ingest"}', values: "1x90"}
      - {series: 'esrbridge_attention{vpd="991", what="file-quarantined", code="F005", service="ingest"}', values: "1x90"}
      - {series: 'esrbridge_attention_acknowledged{vpd="991", what="file-quarantined", code="F002"}', values: "1x90"}
      - {series: 'esrbridge_confirmations_unmatched{vpd="991"}', values: "3x90"}
      - {series: 'esrbridge_confirmations_unmatched{vpd="992"}', values: "2x90"}
      - {series: 'esrbridge_attention_acknowledged{vpd="991", what="answers-odd", code=""}', values: "3x90"}
      - {series: 'esrbridge_late_steps{service="ingest", step="purge", vpd="991"}', values: "1x90"}
      - {series: 'esrbridge_attention_acknowledged{vpd="991", what="step-late", code="purge"}', values: "1x90"}
    alert_rule_test:
      - {eval_time: 80m, alertname: NightlyStepLate, exp_alerts: []}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", vpd=~".+"}
        eval_time: 80m
        exp_samples:
          - {labels: 'ALERTS{alertname="FileRefused", alertstate="firing", severity="warning", vpd="991", code="F005"}', value: 1}
          - {labels: 'ALERTS{alertname="ConfirmationsUnmatched", alertstate="firing", severity="warning", vpd="992"}', value: 1}

  - name: every incident is critical and no task is
    interval: 1m
    input_series:
      - {series: 'esrbridge_attention_category{vpd="991", what="lms-waits", code="X", category="incident"}', values: "1x20"}
      - {series: 'esrbridge_attention_category{vpd="991", what="dead-letters", category="task"}', values: "1x20"}
      - {series: 'esrbridge_dead_letter_oldest_seconds{vpd="991"}', values: "300000x20"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", vpd=~".+"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="Incident", alertstate="firing", severity="critical", vpd="991", what="lms-waits"}', value: 1}
