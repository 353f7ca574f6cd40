# Prometheus alert rules for what needs somebody in a trust. docs/monitoring.md lists every alert.
groups:
  - name: esrbridge-attention
    rules:
      - alert: FileLate
        expr: >-
          max by (vpd) (esrbridge_attention{what="file-late"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: days whose file has not come: {{ $value }}"
          description: "Ask ESR's service desk for it."
          runbook_url: docs/operating.md#the-file-calendar
      - alert: FeedSilent
        expr: >-
          max by (vpd) (esrbridge_attention{what="feed-silent"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: ESR has sent no file for days"
          description: "Check that the bridge gets at ESR's files; then ask ESR's service desk."
          runbook_url: docs/operating.md#the-file-calendar
      - alert: FileHeld
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="file-held"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that wait and are not applied: {{ $value }} ({{ $labels.code }})"
          description: "Get the file that is missing, or decide on this one."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FilesHeldForADay
        expr: >-
          max by (vpd) (esrbridge_attention_seconds{what="file-held"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 86400
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a file has waited for a day, and others may wait for it"
          description: "Get the file that is missing, or decide on this one."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FileRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="file-quarantined"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files refused as a whole: {{ $value }} ({{ $labels.code }})"
          description: "Have it sent again, or correct the profile and recheck it, or discard it."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FileStuck
        expr: >-
          max by (vpd) (esrbridge_attention{what="file-stuck"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that have stood still for more than an hour: {{ $value }}"
          description: "See what the services wait for; when they wait for nothing, have the trust told again."
          runbook_url: docs/operating.md#a-file-stands-still
      - alert: FileLost
        expr: >-
          max by (vpd) (esrbridge_attention{what="file-lost"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that are needed and no longer in the archive: {{ $value }}"
          description: "Ask its sender for the same file, and put it into its folder."
          runbook_url: docs/operating.md#after-a-lost-disk
      # A site that is tried again counts as there while it is tried.
      - alert: LmsWaits
        expr: >-
          max by (vpd, code) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: its LMS gets nothing: {{ $labels.code }}"
          description: "Put right what the code names."
          runbook_url: docs/operating.md#when-the-lms-waits
      - alert: LmsShutForADay
        expr: >-
          max by (vpd) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1d
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: its LMS has got nothing for a day: starters have no account, and leavers keep theirs"
          description: "Put right what the code names."
          runbook_url: docs/operating.md#when-the-lms-waits
      - alert: SuspensionsWait
        expr: >-
          max by (vpd) (esrbridge_attention{what="suspensions"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts that are not closed until somebody releases that: {{ $value }}"
          description: "Ask the personnel office whether these people have left; then release or refuse."
          runbook_url: docs/operating.md#many-accounts-are-to-be-closed-in-one-day
      - alert: MatchesWait
        expr: >-
          max by (vpd) (esrbridge_attention{what="matches"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people who may have an account already, and get none meanwhile: {{ $value }}"
          description: "Say whether it is theirs."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: AccountsMissing
        expr: >-
          max by (vpd) (esrbridge_attention{what="accounts-missing"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people without an account for more than a day: {{ $value }}"
          description: "See why the LMS did not make it."
          runbook_url: docs/operating.md#people-have-no-account
      - alert: AccountsRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="accounts-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts that the LMS refused: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the code names."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: LearningRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="learning-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: entries of training that the LMS refused: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the code names."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: CompletionsNeedSomebody
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="completions"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: completions that ESR does not hold: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the case's code names, then send it again or give it up."
          runbook_url: docs/operating.md#esr-does-not-hold-what-was-sent-to-it
      - alert: ReplaysWait
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="replays"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: replays of dead letters that are {{ $labels.code }}: {{ $value }}"
          description: "Approve it, or fix the cause and resume it."
          runbook_url: docs/operating.md#many-records-failed-for-one-reason
      - alert: DuplicatesSuspected
        expr: >-
          max by (vpd) (esrbridge_attention{what="duplicates"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: pairs of ESR's records that may be the same human: {{ $value }}"
          description: "Say whether they are, and have it put right in ESR."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: RestrictionNotApplied
        expr: >-
          max by (vpd) (esrbridge_attention{what="restriction"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a changed restriction is not applied yet"
          description: "See whom it concerns, and apply it."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: TrustRemoved
        expr: >-
          max by (vpd) (esrbridge_attention{what="trust-removed"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }} is no longer in the settings"
          description: "Put it back, or acknowledge that it has left."
          runbook_url: docs/operating.md#changing-the-settings-of-trusts
      - alert: NotificationsFailing
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="notifications-failing"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: notification channels that fail: {{ $value }} ({{ $labels.code }})"
          description: "Correct the recipient or the channel's settings, then run `esrbridge notify test`."
          runbook_url: docs/notices.md#a-channel-fails
      - alert: FullFileNeeded
        expr: >-
          max by (vpd) (esrbridge_attention{what="full-file-needed"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: discarded files that no full file replaces: {{ $value }}"
          description: "Request a full file from ESR."
          runbook_url: docs/attention.md#a-discarded-file-is-not-replaced
      - alert: JobsRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="jobs-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: job assignments, organisations and positions that the LMS refused: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the code names."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: NothingMapped
        expr: >-
          max by (vpd) (esrbridge_attention{what="nothing-mapped"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: training arrives, but nothing is mapped"
          description: "Map competences to certifications."
          runbook_url: docs/mapping.md#from-nothing-to-an-applied-mapping
      - alert: MappingDraftWaits
        expr: >-
          max by (vpd) (esrbridge_attention{what="mapping-draft"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a draft of the mappings awaits approval"
          description: "Preview it, then apply or discard it."
          runbook_url: docs/mapping.md#in-the-browser
      - alert: MissingInEsr
        expr: >-
          max by (vpd) (esrbridge_attention{what="missing-in-esr"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: confirmed completions that ESR does not show: {{ $value }}"
          description: "Ask ESR's service desk whether it was removed on purpose."
          runbook_url: docs/attention.md#training-is-missing-on-the-other-side
      - alert: MissingInLms
        expr: >-
          max by (vpd) (esrbridge_attention{what="missing-in-lms"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: uploaded training that the LMS does not show: {{ $value }}"
          description: "Check that the files are submitted, and read the LMS's import log."
          runbook_url: docs/attention.md#training-is-missing-on-the-other-side
      - alert: CompletionsParked
        expr: >-
          max by (vpd) (esrbridge_attention{what="completions-parked"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: completions that wait for an unknown person: {{ $value }}"
          description: "Check the learner's ID number in the LMS."
          runbook_url: docs/attention.md#a-completion-waits-for-its-person
