"""Every state in which something stops short of its destination, and what happens then."""

STOP_STATES = {
    "file: not fetched or delivered": "retried",  # with backoff; completions that are read from an LMS too
    "file: not arrived on its day": "file-late",
    "file: none for days": "feed-silent",
    "file: in the archive only": "retried",  # ingested again
    "file: missing from the archive": "file-lost",
    "file: `received`, `checked`": "retried",  # it waits for its turn
    "file: `received`, `checked` for three hours": "work-stopped",
    "file: not sent for an hour": "work-stopped",
    "file: none for a week from an LMS that sent them on most days": "work-stopped",
    "file: none for a week from any other LMS": "policy",  # nothing says when one is due
    "task: failing": "retried",
    "task: failing for an hour or at the end of a run, or not running": "work-stopped",
    "message: unpublished for an hour, lost despite a resync, or not checked": "work-stopped",
    "account: an operator's link could not be made": "links-refused",
    "file: `ready`, `splitting`, `split` for an hour": "file-stuck",  # its records were sent again after half an hour
    "file: `held`": "file-held",  # after an hour, if it only waits for another file
    "file: `quarantined`": "file-quarantined",  # until it is replaced or discarded, or its retention ends
    "file: `refused`": "file-quarantined",
    "file: `discarded`, from ESR": "full-file-needed",
    "file: `discarded`, a surplus full file or not from ESR": "policy",  # an operator's decision
    "file: released across a gap": "policy",  # an operator's decision. A missing period asks for a full file
    "file: misread, and the archive has no full file": "full-file-needed",
    "record: of a type that the profile does not know": "record-type-unknown",
    "record: `pending`": "retried",  # sent again if its file does not add up
    "record: `parked`": "retried",  # when the missing person or competence arrives
    "record: `parked`, a completion, for a week": "completions-parked",
    "record: `ignored`, `superseded`": "policy",  # the file's account gives the reason
    "record: `dead_lettered`, `open`": "dead-letters",  # unless it is on hold until a later day
    "record: failed with much of its file": "records-failing",
    "record: `replayed`": "retried",  # sent again if its result does not arrive
    "record: `discarded`": "policy",  # an operator's decision
    "record: in a replay that is proposed or halted": "replays",
    "person: outside the restriction, or left out of a full file": "policy",  # no account, or no change
    "person: perhaps a duplicate": "duplicates",
    "person: on a placement that is not linked to the employer": "placements",
    "person: under a changed restriction": "restriction",
    "person: entering or leaving scope, while their file is read": "retried",
    "person: perhaps meant by a restriction's value that matches nobody": "restriction-unmatched",
    "person: with contradictory rows in a non-staff list": "list-conflicts",
    "person: erasure requested today, or only its second pass is left": "retried",
    "person: erasure unfinished since an earlier day": "erasure-unfinished",
    "person: past their retention period, among unusually many": "erasures-held",
    "person: erased since a restored backup, and not erased again yet": "erasure-record",
    "person: in a record of erasures that is damaged or foreign": "erasure-record",
    "person: back after their erasure, without their history": "full-file-needed",
    "person: a leaver of a live trust that has not said how long leavers are kept": "retention-unset",
    "account: waiting for a day": "accounts-missing",  # retried meanwhile
    "account: a change or its training pending for a day": "changes-overdue",  # whatever the cause; retried meanwhile
    "account: LMS unavailable or misconfigured": "lms-waits",  # after an hour, if it is unavailable; retried meanwhile
    "account: perhaps exists already": "matches",
    "account: suspension held": "suspensions",
    "account: among many announced leavers": "announced-leavers",
    "account: to be suspended on a coming day that would be held": "upcoming-suspensions",
    "account: refused": "accounts-refused",  # retried daily
    "account: job assignment refused": "jobs-refused",  # retried daily
    "account: organisation or position refused": "jobs-refused",  # retried daily
    "account: a cleared value stays in the LMS": "values-not-cleared",
    "account: its owner was sent no password": "cannot-sign-in",
    "outcome: missed for no known cause": "outcome-missed",
    "outcome: work may have been a renewal, and renewed nothing": "renewal-uncounted",
    "outcome: missed by unusually many people": "outcome-failing",
    "LMS: its plugin reports a problem, or resets wait for approval": "lms-unhealthy",
    "training: `parked_person`, `parked_competence`": "retried",  # when what it needs arrives
    "training: `evidence`, `unmapped`, with no mapping at all": "nothing-mapped",
    "training: `evidence`, `unmapped`, `not_for_esr`, `not_staff`": "policy",  # the trust's mappings
    # there is nothing to carry
    "training: `requirement`, `mirror`, `older`, `held_by_esr`, `withdrawn`, `removed`": "policy",
    "training: achieved on a future date": "retried",  # on that date
    "training: mapped to a certification that the LMS lacks": "certification-missing",
    "training: mapped to another subject, level or topic without a confirmation": "subjects-differ",
    "training: of a national competence that the framework does not know": "competence-name-unknown",
    "training: mapped by an edit of the settings that fails the checks": "mappings-invalid",
    "training: copied under a mapping that has since changed": "mapping-replaced",
    "training: in a course or a version of a competence that is not settled": "catalogue-changed",
    "training: mapped in a draft only": "mapping-draft",
    "training: required in a draft only": "requirements-draft",
    "training: required of far more or fewer people": "requirements-jump",
    "training: required by a rule that has lost its people": "rule-unmatched",
    "training: required by a name that something else has taken": "rule-name-reused",
    "training: required by ESR, but not in its full file": "requirements-empty",
    "training: required by ESR of people who cannot be found": "requirement-unusable",
    "training: refused by the LMS": "learning-refused",  # retried daily
    "training: refused because its account is suspended or missing": "retried",  # with the account
    "training: for an account whose own training is not known yet": "retried",  # after the next read, or a day
    "training: withdrawal held": "lms-withdrawals",
    "requirements: from an LMS that has not been read lately": "assignments-unread",
    "training: uploaded and not shown": "missing-in-lms",
    "training: corrected or removed in ESR, but still in the LMS": "differences",
    "training: in conflict between ESR and the LMS": "differences",
    "repair: not made yet, as after a dry run": "lms-differs",
    "repair: held": "repairs",
    "repair: queued, or waiting for the next check": "retried",  # with the next run
    "repair: refused, undone again, or needing a decision": "differences",  # a refused one is retried at each check
    "repair: the LMS cannot be read": "lms-unchecked",  # after 10 attempts; retried the next night
    "completion: `waiting`, `written`, `sent`": "retried",  # it leaves with the next file, or awaits ESR's answer
    "completion: withdrawal held": "esr-withdrawals",
    "completion: its file not written in time": "step-late",  # retried meanwhile
    "completion: `withheld`, `held_by_esr`, `withdrawn`, `settled`": "policy",  # the trust's settings or an operator
    "completion: `unsendable`": "completions",
    "completion: `overdue`": "answers-overdue",  # sent again meanwhile
    "completion: `overdue` after the last resend": "completions",
    "completion: `rejected` with `B206`": "retried",  # on the day of the achievement
    # ESR holds as much already, or the person has left
    "completion: `rejected` with `B208`, `B209`, `B211`, `B213`": "policy",
    # the worklist has what is still valid
    "completion: `rejected` with `B203`": "policy",
    # some are sent again when the person or the mapping changes
    "completion: `rejected` with any other code": "completions",
    "completion: `overdue` at an ESR that cannot detect a repeat": "completions",
    "completion: `worklist`": "esr-worklist",
    "completion: sent, and then found to be unexplained": "unexplained-in-esr",
    "recall: a false original remains": "recall-origins",
    "surge: of completions": "esr-completions",
    "surge: of account updates": "account-updates",
    "surge: of job updates": "job-updates",
    "surge: of certifications": "lms-completions",
    "assignment: the bridge's own, offered for removal or not removed": "assignment-removals",
    "assignment: the bridge's own, in use by a learner": "retried",  # offered when they have finished or given up
    "hold: rejected": "policy",  # an operator's decision
    "hold: rejected, and its source still has the training or the leaver": "rejection-uncorrected",
    "month: still provisional": "month-not-closed",
    "month: changed by a recall": "month-in-doubt",
    "recall: waits for approval": "recall-waiting",
    "completion: its answer fits nothing": "answers-odd",
    "completion: confirmed, and missing from ESR's next full file": "missing-in-esr",
    "trust: errors in its settings": "settings",  # it keeps its former settings
    "trust: its profile is invalid or lacks a fact": "profile-incomplete",
    "trust: its staff list is out of date": "posts-stale",
    "post: unreadable, missing, or without its holder or manager": "posts-unmatched",
    "trust: paused or handed over": "trust-paused",
    "trust: removed from the settings": "trust-removed",
    "trust: a notification is refused": "notifications-failing",
}
"""Each state is retried automatically, is a deliberate policy, or raises the named kind of issue."""
