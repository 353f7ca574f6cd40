# Prometheus alert rules for issues that need attention in a trust. docs/runbook.md has an entry for each.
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
          summary: "Trust {{ $labels.vpd }}: expected files that have not arrived: {{ $value }}"
          description: "Ask the ESR service desk for the file."
          runbook_url: docs/runbook.md#filelate
      - alert: FeedSilent
        expr: >-
          max by (vpd) (esrbridge_attention{what="feed-silent"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: no files have arrived from ESR for several days"
          description: "Check that the bridge can access the ESR files, then contact the ESR service desk."
          runbook_url: docs/runbook.md#feedsilent
      - alert: FileHeld
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="file-held"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: files on hold: {{ $value }} ({{ $labels.code }})"
          description: "Get the missing file, or release or discard this one."
          runbook_url: docs/runbook.md#fileheld
      - alert: FilesHeldForADay
        expr: >-
          max by (vpd) (esrbridge_attention_seconds{what="file-held"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 86400
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: a file has been on hold for a day and may be blocking later files"
          description: "Get the missing file, or release or discard this one."
          runbook_url: docs/runbook.md#filesheldforaday
      - alert: FileRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="file-quarantined"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: quarantined files: {{ $value }} ({{ $labels.code }})"
          description: "Ask for the file to be sent again, correct the profile and recheck the file, or discard it."
          runbook_url: docs/runbook.md#filerefused
      - alert: FileStuck
        expr: >-
          max by (vpd) (esrbridge_attention{what="file-stuck"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: files with no progress for more than an hour: {{ $value }}"
          description: "Check whether the services are waiting for anything. If they are not, resync the trust."
          runbook_url: docs/runbook.md#filestuck
      - alert: FileLost
        expr: >-
          max by (vpd) (esrbridge_attention{what="file-lost"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: required files missing from the archive: {{ $value }}"
          description: "Ask the sender for the same file, then put it in its folder."
          runbook_url: docs/runbook.md#filelost
      # The metric drops out during each retry, so take its maximum over 15 minutes.
      - alert: LmsWaits
        expr: >-
          max by (vpd, code) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: LMS updates are paused: {{ $labels.code }}"
          description: "Fix the problem shown by the error code."
          runbook_url: docs/runbook.md#lmswaits
      - alert: LmsShutForADay
        expr: >-
          max by (vpd) (max_over_time(esrbridge_attention{what="lms-waits"}[15m])
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1d
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }}: LMS updates have been paused for a day, so starters have no account and leavers are not suspended"
          description: "Fix the problem shown by the error code."
          runbook_url: docs/runbook.md#lmsshutforaday
      - alert: SuspensionsWait
        expr: >-
          max by (vpd) (esrbridge_attention{what="suspensions"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: account suspensions awaiting approval: {{ $value }}"
          description: "Ask HR whether these people have left. Then decide with `esrbridge approvals`."
          runbook_url: docs/runbook.md#suspensionswait
      - alert: MatchesWait
        expr: >-
          max by (vpd) (esrbridge_attention{what="matches"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people awaiting a decision on a possible existing account: {{ $value }}"
          description: "Decide which account is theirs, or whether they get a new one."
          runbook_url: docs/runbook.md#matcheswait
      - alert: AccountsMissing
        expr: >-
          max by (vpd) (esrbridge_attention{what="accounts-missing"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people without an account for more than a day: {{ $value }}"
          description: "Check why the LMS did not create the account."
          runbook_url: docs/runbook.md#accountsmissing
      - alert: ChangesOverdue
        expr: >-
          max by (vpd) (esrbridge_attention{what="changes-overdue"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: changes to the LMS pending for more than a day: {{ $value }}"
          description: "Check why the LMS is not taking the changes. It may be busy, slow or not collecting its files."
          runbook_url: docs/runbook.md#changesoverdue
      - alert: AccountsRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="accounts-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts rejected by the LMS: {{ $value }} ({{ $labels.code }})"
          description: "Fix the problem shown by the error code."
          runbook_url: docs/runbook.md#accountsrefused
      - alert: LearningRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="learning-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: training records rejected by the LMS: {{ $value }} ({{ $labels.code }})"
          description: "Fix the problem shown by the error code."
          runbook_url: docs/runbook.md#learningrefused
      - alert: CompletionsNeedSomebody
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="completions"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: completions not recorded in ESR: {{ $value }} ({{ $labels.code }})"
          description: "Fix the problem shown by the error code. Then resend the completion or abandon it."
          runbook_url: docs/runbook.md#completionsneedsomebody
      - alert: ReplaysWait
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="replays"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: dead-letter replays that are {{ $labels.code }}: {{ $value }}"
          description: "Approve it, or fix the cause and resume it."
          runbook_url: docs/runbook.md#replayswait
      - alert: DuplicatesSuspected
        expr: >-
          max by (vpd) (esrbridge_attention{what="duplicates"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: pairs of ESR records that may be the same person: {{ $value }}"
          description: "Decide whether they are the same person. If they are, ask for ESR to be corrected."
          runbook_url: docs/runbook.md#duplicatessuspected
      - alert: PlacementsNotLinked
        expr: >-
          sum by (vpd) (max by (vpd, code) (esrbridge_attention{what="placements"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged)) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: placements that are not linked to the employer's record: {{ $value }}"
          description: "List the unlinked placements and follow the advice for each one."
          runbook_url: docs/runbook.md#placementsnotlinked
      - alert: ErasureUnfinished
        expr: >-
          max by (vpd) (esrbridge_attention{what="erasure-unfinished"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: people whose erasure has not finished: {{ $value }}"
          description: "Check that the services that have not finished are running. In a folder, the next run finishes it."
          runbook_url: docs/runbook.md#erasureunfinished
      - alert: ErasuresHeld
        expr: >-
          max by (vpd) (esrbridge_attention{what="erasures-held"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: erasures waiting for approval: {{ $value }}"
          description: "Check their leaving dates and the periods. Then decide with `esrbridge approvals`."
          runbook_url: docs/runbook.md#erasuresheld
      - alert: ErasureRecord
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="erasure-record"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: the record of erasures could not be applied ({{ $labels.code }})"
          description: "Follow the runbook's advice for the code."
          runbook_url: docs/runbook.md#erasurerecord
      - alert: RestrictionNotApplied
        expr: >-
          max by (vpd) (esrbridge_attention{what="restriction"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a changed restriction has not been applied yet"
          description: "Check who it affects, then apply it."
          runbook_url: docs/runbook.md#restrictionnotapplied
      - alert: TrustRemoved
        expr: >-
          max by (vpd) (esrbridge_attention{what="trust-removed"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Trust {{ $labels.vpd }} has been removed from the settings"
          description: "Add the trust again, or acknowledge that it has left."
          runbook_url: docs/runbook.md#trustremoved
      - alert: NotificationsFailing
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="notifications-failing"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: failing notification channels: {{ $value }} ({{ $labels.code }})"
          description: "Correct the recipient or the channel's settings, then run `esrbridge notify test`."
          runbook_url: docs/runbook.md#notificationsfailing
      - alert: FullFileNeeded
        expr: >-
          max by (vpd) (esrbridge_attention{what="full-file-needed"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: discarded files or people that need a full file: {{ $value }}"
          description: "Request a full file from ESR."
          runbook_url: docs/runbook.md#fullfileneeded
      - alert: JobsRefused
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="jobs-refused"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: job assignments, organisations and positions rejected by the LMS: {{ $value }} ({{ $labels.code }})"
          description: "Fix the problem shown by the error code."
          runbook_url: docs/runbook.md#jobsrefused
      - alert: NothingMapped
        expr: >-
          max by (vpd) (esrbridge_attention{what="nothing-mapped"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: training is arriving, but no competences are mapped"
          description: "Map competences to certifications."
          runbook_url: docs/runbook.md#nothingmapped
      - alert: MappingDraftWaits
        expr: >-
          max by (vpd) (esrbridge_attention{what="mapping-draft"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a draft of the mappings needs approval"
          description: "Preview it, then apply or discard it."
          runbook_url: docs/runbook.md#mappingdraftwaits
      - alert: RequirementsDraftWaits
        expr: >-
          max by (vpd) (esrbridge_attention{what="requirements-draft"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: a draft of the training requirements needs approval"
          description: "Preview it, then apply or discard it."
          runbook_url: docs/runbook.md#requirementsdraftwaits
      - alert: MissingInEsr
        expr: >-
          max by (vpd) (esrbridge_attention{what="missing-in-esr"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: confirmed completions missing from ESR: {{ $value }}"
          description: "Ask the ESR service desk whether it was removed on purpose."
          runbook_url: docs/runbook.md#missinginesr
      - alert: MissingInLms
        expr: >-
          max by (vpd) (esrbridge_attention{what="missing-in-lms"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: uploaded training records missing from the LMS: {{ $value }}"
          description: "Check that the files are being submitted, and check the import log in the LMS."
          runbook_url: docs/runbook.md#missinginlms
      - alert: CompletionsParked
        expr: >-
          max by (vpd) (esrbridge_attention{what="completions-parked"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: completions waiting for ESR to send the person's record: {{ $value }}"
          description: "Check the learner's ID number in the LMS."
          runbook_url: docs/runbook.md#completionsparked
      - alert: RepairsHeld
        expr: >-
          max by (vpd) (esrbridge_attention{what="repairs"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: repairs to the LMS waiting for approval: {{ $value }}"
          description: "Check that it is the right site, and what would be overwritten. Then decide with `esrbridge approvals`."
          runbook_url: docs/runbook.md#repairsheld
      - alert: LmsDiffers
        expr: >-
          max by (vpd) (esrbridge_attention{what="lms-differs"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: differences in the LMS that have not been repaired: {{ $value }}"
          description: "Run `esrbridge reconcile`, or wait for the nightly run."
          runbook_url: docs/runbook.md#lmsdiffers
      - alert: DifferencesNeedDecision
        expr: >-
          max by (vpd) (esrbridge_attention{what="differences"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts and training records that need a decision: {{ $value }}"
          description: "Follow the advice for each one, then repair or accept it."
          runbook_url: docs/runbook.md#differencesneeddecision
      - alert: LmsUnchecked
        expr: >-
          max by (vpd) (esrbridge_attention{what="lms-unchecked"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: the LMS could not be read, so it has not been checked"
          description: "Fix the problem shown by the error code, then run `esrbridge reconcile`."
          runbook_url: docs/runbook.md#lmsunchecked
      - alert: EsrWithdrawalsHeld
        expr: >-
          max by (vpd) (esrbridge_attention{what="esr-withdrawals"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: withdrawals from ESR awaiting approval: {{ $value }}"
          description: "Check whether the LMS has lost data. Then decide with `esrbridge approvals`."
          runbook_url: docs/runbook.md#esrwithdrawalsheld
      - alert: LmsWithdrawalsHeld
        expr: >-
          max by (vpd) (esrbridge_attention{what="lms-withdrawals"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: withdrawals from the LMS awaiting approval: {{ $value }}"
          description: "Check that they were removed from ESR on purpose. Then decide with `esrbridge approvals`."
          runbook_url: docs/runbook.md#lmswithdrawalsheld
      - alert: ValuesNotCleared
        expr: >-
          max by (vpd) (esrbridge_attention{what="values-not-cleared"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: values that ESR cleared and the LMS still has: {{ $value }}"
          description: "Clear the value in the LMS, then acknowledge this issue."
          runbook_url: docs/runbook.md#valuesnotcleared
      - alert: LmsUnhealthy
        expr: >-
          max by (vpd, code) (esrbridge_attention{what="lms-unhealthy"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: the plugin reports a problem in the LMS ({{ $labels.code }})"
          description: "Run `esrbridge doctor`, and follow its advice."
          runbook_url: docs/runbook.md#lmsunhealthy
      - alert: CertificationMissing
        expr: >-
          max by (vpd) (esrbridge_attention{what="certification-missing"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: mapped certifications that the LMS does not have: {{ $value }}"
          description: "Correct its ID number in the LMS, or the mapping."
          runbook_url: docs/runbook.md#certificationmissing
      - alert: CannotSignIn
        expr: >-
          max by (vpd) (esrbridge_attention{what="cannot-sign-in"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: accounts whose owners cannot sign in: {{ $value }}"
          description: "Add an address in ESR, or set a password in the LMS and acknowledge this issue."
          runbook_url: docs/runbook.md#cannotsignin
      - alert: UpcomingSuspensionsOverLimit
        expr: >-
          max by (vpd) (esrbridge_attention{what="upcoming-suspensions"}
          unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Trust {{ $labels.vpd }}: suspensions that would be held on a coming day: {{ $value }}"
          description: "Check the leavers with HR, then approve that day in advance with `esrbridge approvals`."
          runbook_url: docs/runbook.md#upcomingsuspensionsoverlimit
