"""The tables of ``outbound``: desired state, accepted state, pending decisions and files sent."""

from typing import Any, Final

from sqlalchemy import (
    BigInteger,
    Boolean,
    Column,
    Date,
    DateTime,
    Identity,
    Index,
    Integer,
    LargeBinary,
    MetaData,
    Table,
    Text,
    false,
    text,
)
from sqlalchemy.dialects.postgresql import ARRAY, JSONB
from sqlalchemy.schema import SchemaItem
from sqlalchemy.types import TypeEngine

from shared.db import tables

SCHEMA: Final = "outbound"
METADATA: Final = MetaData(schema=SCHEMA)

OUTBOX: Final = tables.outbox(METADATA)
LINE_FATES: Final = tables.line_fates(METADATA)
NIGHTS: Final = tables.nights(METADATA)
NIGHT_RUNS: Final = tables.night_runs(METADATA)
RETELLINGS: Final = tables.retellings(METADATA)
GATES: Final = tables.gates(METADATA)
WAITING: Final = tables.waiting(METADATA)
HEARD: Final = tables.heard(METADATA)

_Type = TypeEngine[Any] | type[TypeEngine[Any]]


def _define_table(name: str, *items: SchemaItem) -> Table:
    """Every primary key starts with the trust."""
    return Table(name, METADATA, *_text_keys("vpd"), *items)


def _text_keys(*names: str) -> list[Column[str]]:
    return [Column(name, Text, primary_key=True) for name in names]


def _defaulted(name: str, kind: _Type, default: str, comment: str | None = None) -> Column[Any]:
    return Column(name, kind, nullable=False, server_default=default, comment=comment)


def _flag(name: str, comment: str | None = None) -> Column[bool]:
    return Column(name, Boolean, nullable=False, server_default=false(), comment=comment)


USES_ADDRESS: Final = (
    "person->>'email' <> '' AND person->>'state' IN ('applicant', 'employee', 'non_staff') "
    "AND COALESCE(person->>'same_as', '') = ''"
)
"""SQL condition: the person counts as a user of their e-mail address. Leavers and duplicate records do not."""

CANNOT_SIGN_IN: Final = (
    "warnings ~ 'A10[457]' AND seen->>'auth' = 'manual' AND seen->>'suspended' = 'false' "
    "AND strpos(seen->>'email', '@no-mail.invalid') > 0"
)
"""SQL condition: an open account can be sent no password, as its address is missing, invalid or shared."""

HAS_LEAVING_DATE: Final = (
    "(person->>'termination_date' <> '' OR person->'leaving' IS NOT NULL) AND NOT CAST(seen->>'suspended' AS boolean)"
)
"""SQL condition: the account is active, and its owner has left or may have a day on which they will."""

ACCOUNTS: Final = _define_table(
    "accounts",
    *_text_keys("person_id"),
    Column("revision", BigInteger, nullable=False),
    Column("file_no", BigInteger, nullable=False, comment="effects wait until this file is accounted for"),
    Column("person", JSONB, nullable=False),
    Column("seen", JSONB, comment="the account as the LMS last accepted it"),
    Column("dirty", Boolean, nullable=False),
    _defaulted("refused", Text, "", comment="the LMS's code, until the person changes"),
    _defaulted("stream", Text, "feed", comment="which kind of file it rests on"),
    Column("look_on", Date, comment="business day on which the account may have to change by itself"),
    Column("closes_on", Date, comment="first day on which the account should be closed"),
    Column("closed_on", Date, comment="business day on which it was last closed"),
    _flag("released", comment="closing was released by an operator, or had passed the guard and was refused"),
    Column("not_before", DateTime(timezone=True), comment="an outcome is unknown; it can be looked up from then on"),
    _defaulted("matched", Text, "", comment="new, linked, asked; empty: not looked at yet"),
    _defaulted("warnings", Text, "", comment="codes of substituted values, blank-separated"),
    _defaulted("directory_name", Text, ""),
    _defaulted("jobs", JSONB, "{}", comment="job assignments as the LMS accepted them"),
    _defaulted("jobs_refused", Text, ""),
    _flag("jobs_dirty"),
    _defaulted("refers_to", ARRAY(Text), "{}", comment="what the jobs name"),
    Column("training_read_for", Text, comment="the LMS ID of the account whose training was read"),
    Column("awaited", JSONB, comment="its own completions, which competency must know first"),
    Column("awaited_until", DateTime(timezone=True), comment="when its deliveries stop waiting for them"),
    _defaulted("uncleared", JSONB, "{}", comment="values that ESR cleared and the LMS still has"),
    _defaulted("taken", JSONB, "{}", comment="values that another account holds"),
    _flag("lms_suspends", comment="the LMS owns its suspension"),
    _defaulted("login_messages", Text, "", comment="kinds still to send, blank-separated"),
    Column("own_person", JSONB, comment="the record as published, if it has ever had links"),
    _defaulted("holder", Text, "", comment="key of the group's account"),
    _defaulted("related", ARRAY(Text), "{}", comment="keys it links to"),
    Column("former_emails", ARRAY(Text), comment="from other records, or given up by its own, in lower case"),
    Column("handover", JSONB, comment="who has the account since a merger, and its state before"),
    Column("inherited", JSONB, comment="whose account it was before a merger, and its training"),
    Column("kept_open_since", Date, comment="its suspension waits for a merger"),
    _defaulted("suspended_by", Text, "", comment="administrator, if the bridge found it so"),
    Column("reviewed_until", Date, comment="a stage or a link has approved its pending updates"),
    Column("notice", JSONB, comment="the leaving date that was known in good time"),
    _flag("has_failed_update", comment="an import refused it"),
    Column("shared_address", Text, comment="the last address that they shared with someone else, in lower case"),
    Column("last_ward", Text, comment="where they last worked, because a leaver's record has no post"),
    Index("accounts_related", "related", postgresql_using="gin", postgresql_where=text("related <> '{}'")),
    Index("accounts_uncleared", "vpd", "person_id", postgresql_where=text("uncleared <> '{}'")),
    Index("accounts_dirty", "vpd", "file_no", postgresql_where=text("dirty")),
    Index("accounts_unwritten", "vpd", "matched", "person_id", postgresql_where=text("dirty AND seen IS NULL")),
    Index("accounts_look_on", "look_on", postgresql_where=text("look_on IS NOT NULL")),
    Index("accounts_jobs_dirty", "vpd", "file_no", postgresql_where=text("jobs_dirty AND seen IS NOT NULL")),
    Index("accounts_refers_to", "refers_to", postgresql_using="gin", postgresql_where=text("refers_to <> '{}'")),
    Index("accounts_leaving", "vpd", postgresql_where=text(HAS_LEAVING_DATE)),
    Index("accounts_closed_on", "vpd", "closed_on"),
    Index("accounts_jobs", "jobs", postgresql_using="gin"),
    Index("accounts_same_as", "vpd", text("(person->>'same_as')"), postgresql_where=text("person->>'same_as' <> ''")),
    Index("accounts_address", "vpd", text("lower(btrim(person->>'email'))"), postgresql_where=text(USES_ADDRESS)),
    Index("accounts_shared_address", "vpd", "shared_address", postgresql_where=text("shared_address IS NOT NULL")),
    Index("accounts_cannot_sign_in", "vpd", postgresql_where=text(CANNOT_SIGN_IN)),
    Index("accounts_login_messages", "vpd", postgresql_where=text("login_messages <> ''")),
    Index("accounts_refused", "vpd", "refused", postgresql_where=text("refused <> ''")),
    Index("accounts_jobs_refused", "vpd", "jobs_refused", postgresql_where=text("jobs_refused <> ''")),
)

REFUSED_LEARNING: Final = (
    "(state = 'refused' OR state = 'wanted' AND code <> '') AND code NOT IN ('account-suspended', 'unknown-account')"
)
"""SQL condition: the LMS refused an achievement for a reason other than its account.

Account-related refusals are retried with the account. A retried achievement is ``wanted`` and keeps its code until the
LMS responds.
"""

UNWANTED_IN_LMS: Final = (
    "(state = 'withdrawn' AND there "
    "OR state IN ('delivered', 'superseded') AND (code = 'cannot-withdraw' OR ended <> '' AND code <> ''))"
)
"""SQL condition: a copy stayed in the LMS after ESR corrected or removed it, by policy or after a refusal."""

DELIVERIES: Final = _define_table(
    "deliveries",
    *_text_keys("person_id", "key"),
    Column("revision", BigInteger, nullable=False),
    Column("file_no", BigInteger, nullable=False),
    Column("kind", Text, nullable=False, comment="certification or evidence"),
    Column("content", JSONB, nullable=False),
    # The state can also be "withdrawing" (it has ended, and copies are still to be withdrawn), "held" (that
    # waits for approval) or "superseded".
    Column("state", Text, nullable=False, comment="wanted, delivered, refused or withdrawn"),
    _defaulted("code", Text, ""),
    _flag("there", comment="the LMS held it when it was last changed"),
    _defaulted("retired", JSONB, "[]", comment="copies that must not be in the LMS"),
    _defaulted("written", JSONB, "[]", comment="copies that the LMS accepted"),
    _defaulted("withdrawals", JSONB, "[]", comment="retired copies still to withdraw"),
    _defaulted("ended", Text, "", comment="superseded, withdrawn or reported; empty if live"),
    _defaulted("approved_revision", BigInteger, "-1", comment="the revision whose withdrawal passed the guard"),
    Index("deliveries_held", "vpd", "person_id", postgresql_where=text("state = 'held'")),
    Index("deliveries_due", "vpd", "file_no", postgresql_where=text("state IN ('wanted', 'withdrawing')")),
    Index("deliveries_of_people", "vpd", "person_id", postgresql_where=text("state IN ('wanted', 'withdrawing')")),
    Index("deliveries_refused", "vpd", "code", postgresql_where=text(REFUSED_LEARNING)),
    Index("deliveries_unwanted", "vpd", "person_id", postgresql_where=text(UNWANTED_IN_LMS)),
)

TRAINING_HISTORY: Final = _define_table(
    "training_history",
    *_text_keys("person_id"),
    Column("revision", BigInteger, nullable=False),
    Column("completions", JSONB, nullable=False, comment="the LMS's own completions"),
    Column("removed", JSONB, nullable=False, comment="own completions that the LMS removed or re-dated"),
    Column("conflicts", JSONB, nullable=False),
    _defaulted("left_over", JSONB, "[]"),
    _defaulted("uncounted", JSONB, "[]", comment="work that may have been a renewal, and renewed nothing"),
    _defaulted("coverage", JSONB, "{}"),
    Index("training_history_conflicts", "vpd", "person_id", postgresql_where=text("conflicts <> '[]'")),
)
"""Each person's latest ``TrainingHistoryChanged``."""

MAY_BE_CASE: Final = (
    "(waits_for = 'operator' OR state = 'unsendable' "
    "OR state = 'rejected' AND NOT asked AND code NOT IN ('B206', 'B208', 'B209', 'B211', 'B213'))"
)
"""SQL condition: the part of ``states.IS_CASE`` that needs no other table, and so can have an index."""

WITHDRAWAL_HELD: Final = "(code = 'O105' AND withdrawn AND NOT barred)"
"""SQL condition: a completion's withdrawal from ESR waits for approval."""

HAS_TASKS: Final = "tasks <> '[]'"
"""SQL condition: a completion is on the worklist for ESR's administrator."""

COMPLETIONS: Final = _define_table(
    "completions",
    *_text_keys("person_id", "key"),
    Column("revision", BigInteger, nullable=False),
    Column("file_no", BigInteger, nullable=False),
    Column("content", JSONB, nullable=False),
    # The states written, sent, confirmed, rejected and overdue mirror the latest item. held_by_esr means that ESR
    # obtained the completion from another source.
    Column("state", Text, nullable=False, comment="where it stands; see services.outbound.towards_esr.terms"),
    _defaulted("code", Text, ""),
    _defaulted("content_revision", BigInteger, "0", comment="of the content"),
    _flag("withdrawn", comment="the LMS took it back"),
    _flag("barred", comment="an operator withdrew it"),
    Column("given_up", BigInteger, comment="revision that an operator gave up"),
    _flag("asked", comment="an operator wants it sent again"),
    _defaulted("waits_for", Text, "", comment="answer, person, content, day or operator"),
    Column("look_on", Date, comment="business day from which it has to be decided on again"),
    _defaulted("fault_column", Text, "", comment="that makes it unsendable"),
    Column("stopped_at", DateTime(timezone=True), comment="when ESR first failed to accept it, until ESR does"),
    _defaulted("approved_revision", BigInteger, "-1", comment="the revision whose withdrawal passed the guard"),
    _defaulted("tasks", JSONB, "[]", comment="what ESR's administrator has to do"),
    _defaulted("amendments", JSONB, "{}", comment="what people made of its records in ESR, by reference"),
    Index("completions_tasks", "vpd", "person_id", "key", postgresql_where=text(HAS_TASKS)),
    Index("completions_held", "vpd", "person_id", postgresql_where=text(WITHDRAWAL_HELD)),
    Index("completions_due", "vpd", "person_id", "key", postgresql_where=text("look_on IS NOT NULL")),
    Index("completions_cases", "vpd", "person_id", "key", postgresql_where=text("waits_for = 'operator'")),
    Index("completions_stopped", "vpd", "person_id", "key", postgresql_where=text(MAY_BE_CASE)),
)

ITEMS: Final = _define_table(
    "items",
    *_text_keys("sent_file"),
    Column("position", Integer, primary_key=True),
    Column("file_number", BigInteger, nullable=False, comment="of the file: items are in order of number and position"),
    Column("reference", Text, nullable=False),
    Column("person_id", Text, nullable=False),
    Column("key", Text, nullable=False),
    Column("change", Text, nullable=False, comment="new, correction, resend or withdrawal"),
    _defaulted("replaces", Text, ""),
    Column("content", JSONB, nullable=False, comment="of the achievement, as sent"),
    _defaulted("person", JSONB, "{}", comment="the columns that name the person, as sent"),
    _defaulted("person_revision", BigInteger, "0"),
    Column("state", Text, nullable=False, comment="written, sent, confirmed or rejected"),
    _defaulted("code", Text, ""),
    _defaulted("esr_record_id", Text, ""),
    _defaulted("answer_revision", BigInteger, "-1"),
    Column("overdue_since", DateTime(timezone=True), comment="when its answer was due, once it was told to be late"),
    Column("written_at", DateTime(timezone=True), nullable=False),
    Column("sent_at", DateTime(timezone=True)),
    _defaulted("context", JSONB, "{}", comment="what was known of ESR's records when it was written"),
    Index("items_by_reference", "vpd", "reference", "sent_file", unique=True),
    Index("items_by_completion", "vpd", "person_id", "key"),
    Index("items_refused", "vpd", "code", postgresql_where=text("state = 'rejected'")),
)
"""One record in one completion file, never reused. A reference appears at most once in a file."""

MIRRORS: Final = _define_table(
    "mirrors",
    *_text_keys("person_id", "competence_id"),
    Column("completed_on", Text, primary_key=True, comment="day of a completion that ESR holds by itself"),
    _defaulted("revision", BigInteger, "0", comment="the newest word that was heard"),
    _flag("ended", comment="ESR holds it no longer"),
)

ESR_RECORDS: Final = _define_table(
    "esr_records",
    *_text_keys("person_id", "record_id", "competence_id", "achieved_on", "expires_on"),
    Column("revision", BigInteger, nullable=False, comment="the last training history that showed it"),
)
"""Each version of a record that ESR's feed has shown. A row without a person is an ``UnseenRecordDeleted``."""

OUTFILES: Final = _define_table(
    "outfiles",
    Column("number", BigInteger, primary_key=True, comment="sequence of the counter cmp"),
    Column("name", Text, nullable=False),
    Column("current_run", DateTime, nullable=False, comment="UK local time; the next file's window begins here"),
    Column("content", LargeBinary, comment="never rebuilt; dropped when it was delivered archive_days ago"),
    Column("delivered_at", DateTime(timezone=True), comment="when it stood where ESR collects"),
    _flag("announced", comment="each of its items was told of"),
    _defaulted("sha256", Text, ""),
    _defaulted("records", Integer, "0"),
    _defaulted("day", Integer, "0", comment="of the cut-off (yyyymmdd); 0: on demand"),
    _defaulted("answer", Text, "", comment="ESR's status of the whole file"),
    _defaulted("answer_code", Text, ""),
    _defaulted("answer_no", BigInteger, "0", comment="number of the file that answered"),
    Index("outfiles_to_do", "vpd", "number", postgresql_where=text("NOT announced")),
    Index("outfiles_by_name", "vpd", "name", unique=True),
)

COUNTERS: Final = _define_table("counters", *_text_keys("name"), Column("value", BigInteger, nullable=False))

DELIVERED: Final = _define_table(
    "delivered",
    Column("folder", Text, primary_key=True, comment="esr or lms, and the folder on the other side"),
    Column("name", Text, primary_key=True),
    Column("sha256", Text, primary_key=True),
    Column("size", BigInteger, nullable=False),
    Column("delivered_at", DateTime(timezone=True), nullable=False),
)
"""Files delivered to remote systems. Rows are never deleted."""

HIERARCHY: Final = _define_table(
    "hierarchy",
    Column("kind", Text, primary_key=True, comment="organisation or position"),
    Column("key", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("file_no", BigInteger, nullable=False),
    Column("said", JSONB, nullable=False),
    Column("seen", JSONB, comment="the item as the LMS last accepted it"),
    Column("dirty", Boolean, nullable=False),
    _defaulted("refused", Text, ""),
    Index("hierarchy_dirty", "vpd", postgresql_where=text("dirty")),
    Index("hierarchy_refused", "vpd", "refused", postgresql_where=text("refused <> ''")),
)

EARLIER_VALUES: Final = _define_table(
    "earlier_values",
    Column("cause", Text, primary_key=True, comment="link, or the stage that was applied"),
    Column("person_id", Text, primary_key=True),
    Column("kind", Text, primary_key=True, comment="account, job or training"),
    Column("key", Text, primary_key=True),
    Column("value", JSONB, nullable=False),
)
"""What the LMS held before the bridge first wrote to it, so that a link or a stage can be reverted."""

ERASED_SUSPENSIONS: Final = _define_table("erased_suspensions", *_text_keys("person_id"))
"""Erased people whose accounts the bridge suspended. Otherwise a rehire would take that for an administrator's."""

HELD_CHANGES: Final = _define_table(
    "held_changes",
    *_text_keys("kind", "key"),
    *(_defaulted(name, Text, "") for name in ("person_id", "fingerprint", "subject")),
    *(_defaulted(name, Text, "") for name in ("before", "after")),
    Column("state", Text, nullable=False, comment="held, rejected, approved, scheduled or withheld"),
    Column("since", DateTime(timezone=True)),
    Index("held_changes_of_people", "vpd", "person_id"),
)

COPY_STATUSES: Final = _define_table(
    "copy_statuses",
    *_text_keys("person_id", "source", "key"),
    Column("revision", BigInteger, nullable=False),
    Column("status", JSONB, nullable=False, comment="as last published"),
)

HOLD_LISTS: Final = _define_table(
    "hold_lists",
    *_text_keys("hold", "checksum"),
    Column("digests", ARRAY(Text), nullable=False),
    Column("shown_at", DateTime(timezone=True), nullable=False),
)
"""The lists that a hold has had, so that a decision covers the changes that were shown and no others."""

POLICIES: Final = _define_table(
    "policies",
    Column("fingerprint", Text, nullable=False, comment="of the settings accounts were last derived by"),
    _flag("has_unchecked_links", comment="whether its links rest on enough evidence is unknown"),
    Column("idnumber_convention", JSONB),
)

SITES: Final = _define_table(
    "sites",
    _defaulted("kept_by", Text, "", comment="the process that worked there last"),
    Column("kept_until", DateTime(timezone=True), comment="others leave the site to it until then"),
    Column("waits_until", DateTime(timezone=True), comment="nobody speaks to the site before"),
    _defaulted("code", Text, "", comment="why it waits"),
    _defaulted("failures", Integer, "0", comment="in a row"),
    _defaulted("findings", JSONB, "[]"),
    _defaulted("tried_with", Text, "", comment="salted digest of settings and secrets"),
    Column(
        "calls_until", DateTime(timezone=True), comment="the calls made so far are allowed for by then; none: at work"
    ),
    Column("news_at", DateTime(timezone=True), comment="when it is asked for news next"),
    Column("looked_on", Date, comment="business day on which missing accounts were looked for"),
    _defaulted("problems", JSONB, "[]", comment="the plugin's last report on its site"),
    Column("pending_since", DateTime(timezone=True), comment="since when it has always had work due"),
)
"""The state of each trust's LMS, shared by all processes. Timestamps use the database's clock."""

SITE_MEMORY: Final = _define_table(
    "site_memory",
    *_text_keys("driver"),
    Column("key", Text, primary_key=True, comment="chapter and key"),
    Column("said", JSONB, nullable=False),
)
"""State that drivers store for sites that cannot be queried."""

HAS_LOST_BOOKINGS: Final = "account->'lost_bookings' <> '[]'"

OBSERVED_ACCOUNTS: Final = _define_table(
    "observed_accounts",
    *_text_keys("person_id"),
    Column("account", JSONB, nullable=False),
    Index("observed_lost_bookings", "vpd", postgresql_where=text(HAS_LOST_BOOKINGS)),
)
"""Each account with one of the trust's idnumbers, as of the last complete read."""

OBSERVED_TRAINING: Final = _define_table(
    "observed_training", *_text_keys("person_id"), Column("records", JSONB, nullable=False)
)
"""The training in each of those accounts, as of the last complete read."""

OBSERVED_PAGES: Final = _define_table(
    "observed_pages", Column("number", Integer, primary_key=True), Column("items", JSONB, nullable=False)
)
"""The pages of a read that is in progress."""

OPEN_RUN: Final = "state IN ('requested', 'repairing')"
"""SQL condition: a reconciliation has not finished."""

RECONCILIATIONS: Final = _define_table(
    "reconciliations",
    Column("number", BigInteger, Identity(always=True), primary_key=True),
    Column("is_dry_run", Boolean, nullable=False),
    Column("state", Text, nullable=False, comment="requested, repairing, done or failed"),
    Column("requested_at", DateTime(timezone=True), nullable=False),
    Column("finished_at", DateTime(timezone=True)),
    _defaulted("rounds", Integer, "0", comment="of repairs"),
    _defaulted("failures", Integer, "0", comment="attempts in a row that did not finish"),
    _defaulted("code", Text, "", comment="why the last attempt failed"),
    _defaulted("result", JSONB, "{}"),
    Index("reconciliations_open", "vpd", postgresql_where=text(OPEN_RUN)),
)

DIFFERENCES: Final = _define_table(
    "differences",
    *_text_keys("person_id", "id"),
    Column("code", Text, nullable=False),
    Column("change", JSONB, nullable=False),
    Column("facts", Text, nullable=False, comment="digest of the details that a decision depends on"),
    Column("state", Text, nullable=False),
    Column("found_at", DateTime(timezone=True), nullable=False),
    Column("is_approved", Boolean, nullable=False, comment="the repair has passed the guard"),
    Column("run", BigInteger, nullable=False, comment="that last tried to repair it"),
    Column("refusal", Text, nullable=False, comment="the LMS's code"),
)
"""Differences between the LMS and its desired state. See ``rules.reconciliation.tracking``."""

ACCEPTED_DIFFERENCES: Final = _define_table(
    "accepted_differences", *_text_keys("person_id", "id"), Column("facts", Text, nullable=False)
)
"""Entries that an operator has accepted. The reasons are in ``decisions``."""

OUTCOME_MISSES: Final = _define_table(
    "outcome_misses",
    *_text_keys("person_id", "outcome", "subject"),
    Column("reason", Text, nullable=False),
    Column("cause", Text, nullable=False),
    Column("since", DateTime(timezone=True), nullable=False),
    Column("due", Date, nullable=False),
    Column("is_upcoming", Boolean, nullable=False),
    _defaulted("detail", Text, ""),
)
"""The current misses. ``OutcomeMiss`` describes the columns."""

OUTCOME_CHECKS: Final = _define_table(
    "outcome_checks",
    Column("begun_on", Date),
    Column("judged_at", DateTime(timezone=True)),
    _defaulted("figures", JSONB, "[]"),
    _defaulted("memory", JSONB, "{}"),
    _defaulted("assigned", JSONB, "[]"),
    Column("assigned_at", DateTime(timezone=True)),
    _defaulted("blocked", JSONB, "{}", comment="by the LMS's user ID"),
    _defaulted("unlinked_passes", JSONB, "{}", comment="by the LMS's user ID"),
    _flag("has_news"),
    Column("rests_until", DateTime(timezone=True)),
    _defaulted("sources", JSONB, "{}", comment="how far ingest has applied each source"),
)
"""Each trust's last judgement of the outcomes, and the LMS's user IDs from the last ``AssignmentsRead``.

With ``has_news``, they are judged again after ``rests_until``, which is by the database's clock.
"""


IS_QUESTION: Final = "(state = 'asked' OR state = 'linked' AND reason = 'doubtful-link')"

MATCHES: Final = _define_table(
    "matches",
    *_text_keys("person_id"),
    Column("revision", BigInteger, nullable=False),
    Column("state", Text, nullable=False, comment="asked, linked, new, returning"),
    Column("reason", Text, nullable=False),
    Column("candidates", JSONB, nullable=False, comment="accounts as the LMS held them when it was asked"),
    _defaulted("lms_id", Text, "", comment="the account that is linked"),
    _defaulted("idnumber_before", Text, "", comment="what it was called, to undo a link"),
    _defaulted("excluded", ARRAY(Text), "{}", comment="accounts said not to be theirs"),
    Column("changed_at", DateTime(timezone=True), nullable=False),
    _defaulted("next_lms_id", Text, "", comment="to link after an unlink"),
    _defaulted("evidence", JSONB, "{}", comment="by candidate"),
    Index("matches_asked", "vpd", postgresql_where=text("state = 'asked'")),
    Index("matches_returning", "vpd", postgresql_where=text("state = 'returning'")),
    Index("matches_doubtful", "vpd", postgresql_where=text("reason = 'doubtful-link'")),
    Index("matches_linked", "vpd", "lms_id", unique=True, postgresql_where=text("lms_id <> ''")),
)
"""One more state, ``chosen``, comes before ``linked``: the link is decided, but the LMS has not confirmed it."""

UNMATCHED_ACCOUNTS: Final = _define_table(
    "unmatched_accounts",
    *_text_keys("lms_id"),
    Column("account", JSONB, nullable=False, comment="as last listed, without profile fields"),
    Column("person_id", Text, nullable=False, comment="a leaver whose account it may be, or empty"),
)

STAGES: Final = _define_table(
    "stages",
    Column("stage", Text, primary_key=True, comment="accounts, training or completions"),
    Column("state", Text, nullable=False, comment="approved or rolling-back"),
    Column("organisations", ARRAY(Text), comment="whose people are covered; none: everyone"),
    Column("changed_at", DateTime(timezone=True), nullable=False),
)
"""The stages that an operator has approved. They matter only while the trust is in plan mode."""

OPEN_PLAN: Final = "state IN ('requested', 'matched')"
"""SQL condition: a plan has been requested and is not finished."""

PLANS: Final = _define_table(
    "plans",
    Column("number", BigInteger, Identity(always=True), primary_key=True),
    Column("state", Text, nullable=False, comment="see shared.contracts.plan.PlanState"),
    Column("requested_at", DateTime(timezone=True), nullable=False),
    Column("finished_at", DateTime(timezone=True)),
    _defaulted("failures", Integer, "0"),
    _defaulted("code", Text, "", comment="why the last attempt failed"),
    Column("approval", JSONB(none_as_null=True), comment="the stage to approve if the plan has not changed"),
    _defaulted("gaps", JSONB, "{}", comment="what it could not know"),
    _defaulted("is_outdated", Boolean, "false"),
    _defaulted("is_refresh", Boolean, "false"),
    Index("plans_open", "vpd", postgresql_where=text(OPEN_PLAN)),
)

ITEM_COLUMNS: Final = ("stage", "kind", "person_id", "organisation_id", "subject", "before", "after")

PLAN_ITEMS: Final = _define_table(
    "plan_items",
    Column("plan", BigInteger, primary_key=True),
    Column("position", Integer, primary_key=True),
    *(Column(name, Text, nullable=False) for name in ITEM_COLUMNS),
)
"""The changes that a plan lists. Only the trust's latest plan keeps them, because they hold personal values."""

PLAN_TOTALS: Final = _define_table(
    "plan_totals",
    Column("plan", BigInteger, primary_key=True),
    Column("stage", Text, primary_key=True),
    Column("organisation_id", Text, primary_key=True),
    Column("kind", Text, primary_key=True),
    Column("items", Integer, nullable=False),
    Column("digest", Text, nullable=False),
)
"""The number and digest of a plan's items, by which two plans are compared."""
