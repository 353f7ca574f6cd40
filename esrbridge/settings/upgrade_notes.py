"""What an upgrade changes, whom each change concerns, and what to do about it.

A note's SQL runs on the tables of ``OLDEST_COVERED_RELEASE`` and later ones, and must also work after the migration.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Final

from shared.config import TrustConfig
from shared.config.mappings import MappingCode
from shared.esr.profile import list_profiles
from shared.lms.product import Capability, Driver
from shared.lms.registry import list_drivers

OLDEST_COVERED_RELEASE: Final = "0.2.0"
"""The notes cover an upgrade from this release or any later one, so a new release does not raise it."""
OLDEST_COVERED_REVISION: Final = "outbound_0035"
"""The revision of the ``outbound`` schema in that release."""
FIRST_NEW_REVISION: Final = "outbound_0039"
"""The revision of the ``outbound`` schema in 0.3.0."""
PROFILES_REVISION: Final = "outbound_0041"
"""The revision since which ESR's lines are translated, in 0.4.0."""
SURGES_REVISION: Final = "outbound_0042"
"""The revision since which surges wait, in 0.4.0."""
ASSIGNING_REVISION: Final = "outbound_0044"
"""The revision since which recording training need not assign anyone, in 0.4.0."""
OUTCOMES_REVISION: Final = "outbound_0048"
"""The revision since which outcomes are judged, in 0.5.0."""
COVERAGE_REVISION: Final = "outbound_0052"
"""The revision since which unmapped training can be counted, in 0.6.0."""


@dataclass(frozen=True, slots=True)
class UpgradeNote:
    """One thing that will be different."""

    code: str
    text: str
    remedy: str
    concerns: Callable[[TrustConfig], object] = lambda _: True
    """Whether a trust's settings allow it to happen."""
    rows: str = ""
    """A FROM clause for what it affects in the trust ``:vpd``. A trust that has none is not told."""
    counts: str = ""
    """What those rows are, if their number is worth saying."""
    revision: str = FIRST_NEW_REVISION
    """A database whose ``outbound`` schema has not reached this one has the change before it."""


def _uses(drivers: Iterable[Driver[Any]]) -> Callable[[TrustConfig], object]:
    names = {driver.name for driver in drivers}
    return lambda trust: trust.lms.drivers & names


def _uses_any(capabilities: Capability) -> Callable[[TrustConfig], object]:
    return _uses(driver for driver in list_drivers() if driver.capabilities & capabilities)


_can_read_lms: Final = _uses_any(Capability.NEEDS_URL)

_ACTIVE_MAPPINGS: Final = """competency.mapping_state s
LEFT JOIN competency.mapping_versions v ON (v.vpd, v.version) = (s.vpd, s.version)
CROSS JOIN jsonb_array_elements(COALESCE(v.content, s.configured)->'mappings') m"""
_OWN_FILES: Final = "ingest.files WHERE vpd = :vpd AND stream IN ('lms', 'trust') AND NOT starts_with(name, 'api-')"

SUBJECTS_DIFFER: Final = UpgradeNote(
    "subjects-differ",
    "a mapping in the settings joins different subjects. It stays active, and will need attention",
    "Correct it, or acknowledge the issue. A script that applies a new one must add --confirm.",
    concerns=lambda trust: trust.mappings,
    counts="mappings",
)
LEVELS_DIFFER: Final = UpgradeNote(
    "levels-differ",
    "a mapping joins different levels or topics. It stays active, and will need attention",
    "Correct it, or give it 'confirmed: true' after the upgrade. A new one needs that key, or --confirm.",
    counts="mappings",
    revision=PROFILES_REVISION,
)
MAPPING_CODES: Final = {SUBJECTS_DIFFER: MappingCode.MW10, LEVELS_DIFFER: MappingCode.MW11}
"""The notes that count findings of the mapping checks, which needs more than SQL."""

FROM_FIRST_RELEASE: Final = UpgradeNote(
    "skips-a-release",
    f"the database is from before {OLDEST_COVERED_RELEASE}, so that release's changes apply too",
    f"Read the Upgrading section of {OLDEST_COVERED_RELEASE} in CHANGELOG.md.",
)

TRUST_NOTES: Final = (
    *(
        UpgradeNote(driver.name, *driver.upgrade_note, concerns=_uses([driver]))
        for driver in list_drivers()
        if driver.upgrade_note
    ),
    UpgradeNote(
        "drop-folders",
        "the bridge's files in Totara's drop folders are deleted on the first night if older than archive_days",
        "Copy any that you want to keep.",
        concerns=_uses_any(Capability.IMPORTS | Capability.MANUAL_UPLOAD),
    ),
    UpgradeNote(
        "holds",
        "what is on hold stays on hold until someone decides, even if its list shrinks or a day passes. A list that "
        "was refused before the upgrade appears undecided, because only its length was recorded",
        "Decide it, or reject it again, with `esrbridge approvals`. A command with --expected is refused if other "
        "changes have replaced those last shown.",
        rows="""(
            SELECT vpd FROM outbound.accounts a WHERE NOT CAST(seen->>'suspended' AS boolean) AND NOT released
                AND NOT lms_suspends
                AND closes_on <= (SELECT max(day) FROM outbound.guards g WHERE g.vpd = a.vpd AND released_at IS NULL)
            UNION ALL SELECT vpd FROM outbound.deliveries WHERE state = 'held'
            UNION ALL SELECT vpd FROM outbound.completions WHERE code = 'O105' AND withdrawn AND NOT barred
            UNION ALL SELECT vpd FROM outbound.differences WHERE state = 'held'
        ) held WHERE vpd = :vpd""",
        counts="changes on hold",
    ),
    UpgradeNote(
        "changes-overdue",
        "work on the LMS that is pending for more than a day will need attention, also when the LMS is only busy",
        "If it appears, follow the runbook (docs/runbook.md).",
        rows="outbound.deliveries WHERE vpd = :vpd AND state IN ('wanted', 'withdrawing')",
    ),
    UpgradeNote(
        "new-comparisons",
        "reconciliation also compares jobs, expiry dates, middle names and login methods. Its first repairs of these "
        "wait for approval",
        "Look at `esrbridge approvals list` after the first night.",
        concerns=_can_read_lms,
        rows="outbound.accounts WHERE vpd = :vpd AND seen IS NOT NULL",
    ),
    UpgradeNote(
        "link-review",
        "accounts that were linked by a rule are checked once by the stricter rules",
        "Answer any doubtful-link questions in `esrbridge accounts matches`. Nothing changes until you do.",
        concerns=_can_read_lms,
        rows="outbound.matches WHERE vpd = :vpd AND (state, reason) = ('linked', 'all-agree')",
        counts="links",
    ),
    UpgradeNote(
        "directory-filter",
        "entries that are disabled in Active Directory are excluded, although the directory has its own filter",
        "Enable the entry of anyone who should still get their user name from it.",
        concerns=lambda trust: trust.accounts.directory.url and trust.accounts.directory.filter,
    ),
    UpgradeNote(
        "manager-field",
        "the profile field for the manager is corrected for the reports of a manager whose records were merged",
        "Check any LMS rule that depends on that field.",
        concerns=lambda trust: any(field.source == "manager" for field in trust.accounts.fields),
        rows="outbound.accounts WHERE vpd = :vpd AND person->>'same_as' <> ''",
        counts="merged records",
    ),
    UpgradeNote(
        "cannot-sign-in",
        "an account whose owner cannot sign in (A104, A105, A107) will need attention",
        "Give these people an e-mail address or another way to sign in, or acknowledge the issue.",
        concerns=_can_read_lms,
        rows="""outbound.accounts WHERE vpd = :vpd AND warnings ~ 'A10[457]' AND seen->>'auth' = 'manual'
            AND seen->>'suspended' = 'false' AND strpos(seen->>'email', '@no-mail.invalid') > 0""",
        counts="accounts",
    ),
    SUBJECTS_DIFFER,
    LEVELS_DIFFER,
    UpgradeNote(
        "certification-missing",
        "a mapping to an ID number that the LMS lacks will need attention",
        "Find it with `esrbridge mappings check` (ME06), and correct the mapping or the LMS.",
        concerns=_can_read_lms,
        rows=f"""{_ACTIVE_MAPPINGS} JOIN competency.listings l ON l.vpd = s.vpd
            WHERE s.vpd = :vpd AND COALESCE(m->>'until' >= CAST(current_date AS text), true)
            AND NOT l.certifications @> jsonb_build_array(jsonb_build_object('idnumber', m->'certification'))
            AND (m->>'direction' IS DISTINCT FROM 'to-esr' OR l.certifications @? '$[*] ? (@.renewal != "")')""",
        counts="mappings",
    ),
    UpgradeNote(
        "certification-date",
        "valid training whose Certification Date in ESR is before its Date From will need attention",
        "Choose which day counts with dates.achieved in the mappings. Until then it is Date From, as before.",
        rows="""competency.facts WHERE vpd = :vpd AND entity = 'competency_element'
            AND NULLIF(data->>'certification_date', '') < data->>'date_from'""",
        counts="such records, valid or not",
    ),
    UpgradeNote(
        "ended-competence",
        "a completion that ESR refused because its competence had ended is sent as the successor at the person's next "
        "change, if the mapping has moved there",
        "If the successor must not get it, settle it first with `esrbridge completions settle`.",
        rows="outbound.completions WHERE vpd = :vpd AND state = 'rejected' AND code = 'B205'",
        counts="refused completions",
    ),
    UpgradeNote(
        "own-withdrawals",
        "a rollback's own withdrawals are no longer listed as changed-in-esr",
        "If `esrbridge reconciliation list` still has one after the upgrade, accept it.",
        rows="competency.decisions WHERE vpd = :vpd AND starts_with(answer, 'withdrawal ') AND verdict = 'to_esr'",
    ),
    UpgradeNote(
        "other-capitals",
        "new completions for a course ID in other capitals than its mapping are sent. The earlier ones stay unsent",
        "To send those too, add a to-esr mapping with their spelling.",
        rows=f"""{_ACTIVE_MAPPINGS} JOIN competency.facts f ON (f.vpd, f.entity) = (s.vpd, 'completion')
            AND lower(f.data->>'certification_idnumber') = lower(m->>'certification')
            AND f.data->>'certification_idnumber' <> m->>'certification' WHERE s.vpd = :vpd""",
        counts="completions",
    ),
    UpgradeNote(
        "long-course-id",
        "new completions go without a course ID or method that ESR cannot take. The earlier ones stay unsent",
        "Send them with `esrbridge completions resend` and their code, which is R102 for a value that is too long.",
        rows="""outbound.completions WHERE vpd = :vpd AND state = 'unsendable'
            AND fault_column IN ('certification_method', 'source_course')""",
        counts="completions",
    ),
    UpgradeNote(
        "stricter-files",
        "a file of completions or non-staff whose ignored column holds outcomes or end dates is quarantined, where it "
        "gave a warning. A new date under a completion's reference corrects the earlier one",
        "The quarantined file's reason has the remedy (docs/reference/lms-files.md). If two dates were already sent "
        "under one reference, withdraw the wrong one.",
        rows=_OWN_FILES,
    ),
    UpgradeNote(
        "padded-numbers",
        "a workbook's cell that shows 00042 is no longer read as 42, so someone stored as N-42 then fails with L201",
        "Remove the cell's format to keep the reference.",
        rows=f"{_OWN_FILES} AND (name || found_as) ~* '\\.xls[xm]'",
    ),
    UpgradeNote(
        "retention",
        "retention waits 30 days from the news of a leaving date, and erases nobody on a night with unusually many",
        "Decide those with `esrbridge approvals`, or raise retention.max_erasures.",
        concerns=lambda trust: trust.retention.leavers_days or trust.retention.withdrawn_applicants_days,
    ),
    UpgradeNote(
        "erased-non-staff",
        "someone outside ESR who was erased before the upgrade does not come back by being listed again",
        "If one returns, run `esrbridge people readmit`.",
        rows="settings.erased_people WHERE vpd = :vpd AND starts_with(person_id, 'N-')",
        counts="people",
    ),
    UpgradeNote(
        "own-profile",
        "its own ESR profile is followed in full. Completions that it held back are sent, and an applicant without "
        "an assignment gets an account when ESR next sends them",
        "To review that first, return the trust to plan mode before you upgrade (docs/connecting/go-live.md).",
        concerns=lambda trust: trust.profile not in list_profiles(),
        revision=PROFILES_REVISION,
    ),
    UpgradeNote(
        "surges",
        "unusually many completions or updates in a day will wait for approval, and a rejected change will need no "
        "more attention",
        "Check the limits in docs/reference/approvals.md. A script that reverses a rejection by checksum must add "
        "--only.",
        rows="outbound.accounts WHERE vpd = :vpd AND seen IS NOT NULL",
        revision=SURGES_REVISION,
    ),
    UpgradeNote(
        "emptied-jobs",
        "earlier releases emptied the organisation, position or manager of an adopted job where they had none to "
        "write, so Totara may have unassigned training. That stops, but nothing is put back unasked",
        "After the upgrade, follow 'Jobs that an earlier release emptied' in docs/hosting/upgrade-notes.md.",
        rows="outbound.earlier_values WHERE (vpd, cause, kind) = (:vpd, 'link', 'job')",
        counts="adopted jobs",
        revision="outbound_0044",
    ),
    UpgradeNote(
        "prior-learning",
        "with plugin 6.0 for Totara or plugin 5.0 for Moodle, a completion by RPL or with an unexplained date will "
        "wait for approval, and not count until ESR has it. What ESR has already stays, but renewals without evidence "
        "will need attention",
        "Choose with 'basis' in the mappings, and list what was sent for a recall (docs/reference/prior-learning.md).",
        concerns=lambda trust: Capability.REPORTS_BASIS in trust.lms.learning_capabilities,
        revision=SURGES_REVISION,
    ),
    UpgradeNote(
        "withheld-leavers",
        "suspensions that were rejected for a coming day, or left out of its approval, are still held on that day. "
        "They appear undecided, because the two were stored alike",
        "Reject again those that must not happen, with `esrbridge approvals`.",
        rows="""outbound.decisions WHERE (vpd, subject, decision) = (:vpd, 'suspensions', 'reject')
            AND details->>'day' >= CAST(current_date AS text)""",
        revision=SURGES_REVISION,
    ),
    UpgradeNote(
        "training-assigns",
        "recording training keeps assigning people to its certification for good, which a new trust's no longer does. "
        "The status says so until you choose",
        "After the upgrade, set lms.plugin.assign to true to keep that. Or install plugin 6.0 and set it to false, and "
        "the bridge's own assignments are offered for removal (docs/hosting/upgrade-notes.md).",
        concerns=lambda trust: trust.lms.is_assigning_unset,
        rows="outbound.deliveries WHERE vpd = :vpd AND kind = 'certification' AND (there OR state = 'delivered')",
        revision=ASSIGNING_REVISION,
    ),
    UpgradeNote(
        "outcomes",
        "the nightly check also lists starters who are not ready, leavers who are still open, training that does not "
        "count, and accounts that your own import cannot match. None of these is changed unasked",
        "Look at `esrbridge tasks list` after the first night. If you use a plugin, install this release's after the "
        "bridge (docs/hosting/upgrade-notes.md).",
        concerns=_can_read_lms,
        rows="outbound.accounts WHERE vpd = :vpd AND seen IS NOT NULL",
        revision=OUTCOMES_REVISION,
    ),
    UpgradeNote(
        "framework-names",
        "a national competence whose name the framework does not know no longer counts as level 1, so compliance can "
        "fall. Each such name will be a task",
        "Add it to the framework (docs/reference/framework.md).",
        rows="competency.facts WHERE vpd = :vpd AND entity = 'competency_element'",
        revision=OUTCOMES_REVISION,
    ),
    UpgradeNote(
        "profile-corrections",
        "an edit of its ESR profile will make the bridge read the archived files again, and hold the differences",
        "If you corrected the profile under an earlier release, run `esrbridge files reread` after the upgrade.",
        concerns=lambda trust: trust.profile not in list_profiles(),
        revision=OUTCOMES_REVISION,
    ),
    UpgradeNote(
        "version-periods",
        "another version of a competence meets a requirement only for the period of what is required, so compliance "
        "can fall",
        "Tell whoever reports the figures. Closed months keep theirs (docs/reference/requirements.md).",
        rows="competency.facts WHERE vpd = :vpd AND entity = 'competency_element'",
        revision=COVERAGE_REVISION,
    ),
    UpgradeNote(
        "earlier-rejections",
        "a completion, certification or suspension that was rejected earlier will be a task, if the system that it "
        "came from still has it",
        "Correct it there, or set the task aside.",
        rows="""outbound.decisions WHERE (vpd, decision) = (:vpd, 'reject')
            AND subject IN ('suspensions', 'esr-completions', 'lms-completions')""",
        revision=COVERAGE_REVISION,
    ),
    UpgradeNote(
        "new-plugins",
        "the LMS's plugin has a new release, which explains more to learners and administrators",
        "Install it. In Moodle, also run its set-up again, because Moodle 5.3 refuses the service account that earlier "
        "releases made (docs/hosting/upgrade-notes.md).",
        concerns=lambda trust: Capability.REPORTS_BASIS in trust.lms.learning_capabilities,
        revision=COVERAGE_REVISION,
    ),
)

CONSOLE_TOKENS: Final = UpgradeNote(
    "console-tokens",
    "console tokens now also work on the public port, and the Helm chart routes /v1/trusts there",
    "Check each token's grants (docs/reference/access.md).",
)

SERVICE_NOTES: Final = (
    UpgradeNote(
        "network-rules",
        "the service competency calls ingest, people and outbound, and cannot store a month until it reaches them",
        "If you write your own network rules, allow that as the Helm chart does.",
    ),
    UpgradeNote(
        "alert-rules",
        "the alerts of dead-letters.rules.yml and nights.rules.yml move to attention.rules.yml, with their names",
        "If you copied the rules, replace them and delete those two files.",
    ),
    UpgradeNote(
        "broker-log",
        "RabbitMQ's write-ahead log can keep an erased person's messages for a long time",
        "On your own broker, limit its size as in 'RabbitMQ's files' in docs/reference/data-protection.md.",
    ),
    UpgradeNote(
        "new-routes",
        "the service ingest calls people and competency, and the console has pages under /manual",
        "If you write your own network or proxy rules, allow both as the Helm chart does. Load the new alert rules.",
        revision=OUTCOMES_REVISION,
    ),
    UpgradeNote(
        "servers",
        "Compose names RabbitMQ 4.2, which starts empty in place of 4.3, and is refilled. No service starts behind a "
        "connection pooler in transaction mode",
        "To keep 4.3, set RABBITMQ_IMAGE first. Put a pooler in session mode. Load the new alert rules "
        "(docs/hosting/upgrade-notes.md).",
        revision=COVERAGE_REVISION,
    ),
)
"""For the hosting team of running services."""
