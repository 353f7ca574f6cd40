# Prometheus alert rules for what needs somebody in a trust. docs/monitoring.md lists every alert.
groups:
  - name: esrbridge-attention
    rules:
      - alert: FileLate
        expr: max by (vpd) (esrbridge_attention{what="file-late"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: days whose file has not come: {{ $value }}"
          description: "Ask ESR's service desk for it."
          runbook_url: docs/operating.md#the-file-calendar
      - alert: FeedSilent
        expr: max by (vpd) (esrbridge_attention{what="feed-silent"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: ESR has sent no file for days"
          description: "Check that the bridge gets at ESR's files; then ask ESR's service desk."
          runbook_url: docs/operating.md#the-file-calendar
      - alert: FileHeld
        expr: max by (vpd, code) (esrbridge_attention{what="file-held"}) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that wait and are not applied: {{ $value }} ({{ $labels.code }})"
          description: "Get the file that is missing, or decide on this one."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FilesHeldForADay
        expr: max by (vpd) (esrbridge_attention_seconds{what="file-held"}) > 86400
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a file has waited for a day, and others may wait for it"
          description: "Get the file that is missing, or decide on this one."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FileRefused
        expr: max by (vpd, code) (esrbridge_attention{what="file-quarantined"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files refused as a whole: {{ $value }} ({{ $labels.code }})"
          description: "Correct the profile and check the file again, or have its sender correct it."
          runbook_url: docs/operating.md#files-that-wait-for-somebody
      - alert: FileStuck
        expr: max by (vpd) (esrbridge_attention{what="file-stuck"}) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that have stood still for more than an hour: {{ $value }}"
          description: "See what the services wait for; when they wait for nothing, have the trust told again."
          runbook_url: docs/operating.md#a-file-stands-still
      - alert: FileLost
        expr: max by (vpd) (esrbridge_attention{what="file-lost"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files that are needed and no longer in the archive: {{ $value }}"
          description: "Ask its sender for the same file, and put it into its folder."
          runbook_url: docs/operating.md#after-a-lost-disk
      # A site that is tried again counts as there while it is tried.
      - alert: LmsWaits
        expr: max by (vpd, code) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: its LMS gets nothing: {{ $labels.code }}"
          description: "Put right what the code names."
          runbook_url: docs/operating.md#when-the-lms-waits
      - alert: LmsShutForADay
        expr: max by (vpd) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])) > 0
        for: 1d
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: its LMS has got nothing for a day: starters have no account, and leavers keep theirs"
          description: "Put right what the code names."
          runbook_url: docs/operating.md#when-the-lms-waits
      - alert: SuspensionsWait
        expr: max by (vpd) (esrbridge_attention{what="suspensions"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts that are not closed until somebody releases that: {{ $value }}"
          description: "Ask the personnel office whether these people have left; then release or refuse."
          runbook_url: docs/operating.md#many-accounts-are-to-be-closed-in-one-day
      - alert: MatchesWait
        expr: max by (vpd) (esrbridge_attention{what="matches"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people who may have an account already, and get none meanwhile: {{ $value }}"
          description: "Say whether it is theirs."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: AccountsMissing
        expr: max by (vpd) (esrbridge_attention{what="accounts-missing"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people without an account for more than a day: {{ $value }}"
          description: "See why the LMS did not make it."
          runbook_url: docs/operating.md#people-have-no-account
      - alert: AccountsRefused
        expr: max by (vpd, code) (esrbridge_attention{what="accounts-refused"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts that the LMS refused: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the code names."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: LearningRefused
        expr: max by (vpd, code) (esrbridge_attention{what="learning-refused"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: entries of training that the LMS refused: {{ $value }} ({{ $labels.code }})"
          description: "Correct what the code names."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: CompletionsNeedSomebody
        expr: max by (vpd, code) (esrbridge_attention{what="completions"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: completions that ESR does not hold: {{ $value }} ({{ $labels.code }})"
          description: "See the case, ask ESR's service desk, and have it sent again when the cause is mended."
          runbook_url: docs/operating.md#esr-does-not-hold-what-was-sent-to-it
      - alert: ReplaysWait
        expr: max by (vpd, code) (esrbridge_attention{what="replays"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: replays of dead letters that are {{ $labels.code }}: {{ $value }}"
          description: "Approve it; or mend the cause and resume it."
          runbook_url: docs/operating.md#many-records-failed-for-one-reason
      - alert: DuplicatesSuspected
        expr: max by (vpd) (esrbridge_attention{what="duplicates"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: pairs of ESR's records that may be the same human: {{ $value }}"
          description: "Say whether they are, and have it put right in ESR."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: RestrictionNotApplied
        expr: max by (vpd) (esrbridge_attention{what="restriction"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a changed restriction is not applied yet"
          description: "See whom it concerns, and apply it."
          runbook_url: docs/operating.md#decisions-that-wait-for-somebody
      - alert: TrustRemoved
        expr: max by (vpd) (esrbridge_attention{what="trust-removed"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }} is no longer in the settings"
          description: "Put it back, or acknowledge that it has left."
          runbook_url: docs/operating.md#changing-the-settings-of-trusts
      - alert: NotificationsFailing
        expr: max by (vpd, code) (esrbridge_attention{what="notifications-failing"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: notification channels that fail: {{ $value }} ({{ $labels.code }})"
          description: "Correct the recipient or the channel's settings, then run `esrbridge notify test`."
          runbook_url: docs/notices.md#a-channel-fails
