"""The tables of ``competency``."""

from typing import Final

from sqlalchemy import (
    JSON,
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

from shared.common.number_references import PREFIX
from shared.db import tables

SCHEMA: Final = "competency"
METADATA: Final = MetaData(schema=SCHEMA)

OUTBOX: Final = tables.outbox(METADATA)
LINE_FATES: Final = tables.line_fates(METADATA)
FACTS: Final = tables.facts(METADATA)
Index(
    "facts_requirements",
    FACTS.c.vpd,
    postgresql_where=text("entity = 'competency_element' AND data ->> 'competency_type' = 'REQUIREMENT'"),
)
AWAITS_HOLDER: Final = f"starts_with(owner, '{PREFIX}')"
Index("facts_by_number", FACTS.c.vpd, FACTS.c.owner, postgresql_where=text(AWAITS_HOLDER))
FOLDED_REFERENCE: Final = "ltrim(lower(data ->> 'reference'), '0')"
Index("facts_by_reference", FACTS.c.vpd, text(FOLDED_REFERENCE), postgresql_where=text("entity = 'completion'"))
DELETIONS: Final = tables.deletions(METADATA)
NIGHTS: Final = tables.nights(METADATA)
NIGHT_RUNS: Final = tables.night_runs(METADATA)
RETELLINGS: Final = tables.retellings(METADATA)
TOLD: Final = tables.told(METADATA)
GATES: Final = tables.gates(METADATA)
WAITING: Final = tables.waiting(METADATA)
HEARD: Final = tables.heard(METADATA)

HAS_GAPS: Final = "coverage -> 'gaps' IS NOT NULL"

PEOPLE: Final = Table(
    "people",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("state", Text, nullable=False, comment="empty until people has told of the person"),
    Column("revision", BigInteger, nullable=False),
    Column("hire_date", Text, nullable=False, server_default="", comment="ISO, empty when not hired yet or not known"),
    Column("projected_hire_date", Text, nullable=False, server_default="", comment="of an applicant"),
    Column("file_no", BigInteger, nullable=False, server_default="0", comment="newest ESR file behind the state"),
    Column("history_revision", BigInteger, nullable=False, server_default="0"),
    Column("review_on", Date, comment="business day on which a decision may change by itself"),
    Column("links", JSONB, comment="the person's other records; null if there are none"),
    Column("shared_with", ARRAY(Text), comment="keys of the records that hold its training"),
    Column("unmappable", JSONB, comment="recent work in the LMS that no mapping can name"),
    Column("unmappable_read", BigInteger, nullable=False, server_default="0"),
    Column("coverage", JSONB, comment="what becomes of the training that the mappings do not carry"),
    Index("people_with_gaps", "vpd", postgresql_where=text(HAS_GAPS)),
    Index("people_review_on", "review_on", postgresql_where=text("review_on IS NOT NULL")),
)

SHARED_UPDATES: Final = Table(
    "shared_updates",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, Identity(always=True), primary_key=True),
    Column("person_id", Text, nullable=False),
)
"""People whose shared training has changed since they were last derived."""

IS_DOUBTED_LATE: Final = "decision -> 'provenance' ->> 'is_doubted_late' = 'true'"
IS_HELD: Final = "decision -> 'provenance' -> 'copy_status' ->> 'hold' = 'held'"

DECISIONS: Final = Table(
    "decisions",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("source", Text, primary_key=True, comment="esr or lms"),
    Column("key", Text, primary_key=True),
    Column("verdict", Text, nullable=False),
    Column("revision", BigInteger, nullable=False),
    Column("need", Text, nullable=False, comment="competence id or name a parked decision waits for"),
    Column("decision", JSONB, nullable=False),
    Column("answer", Text, nullable=False, server_default="", comment="ESR's answer to a completion we sent"),
    Column("approved_revision", BigInteger, comment="the revision that a recall or its undo caused"),
    Column("copy_status", JSONB, comment="what has stopped it from reaching the other side"),
    Column("copy_status_revision", BigInteger, nullable=False, server_default="0"),
    Index("decisions_by_verdict", "vpd", "verdict"),
    Index("decisions_held", "vpd", postgresql_where=text(IS_HELD)),
    Index("decisions_doubted_late", "vpd", postgresql_where=text(IS_DOUBTED_LATE)),
)


def _define_versions(kind: str) -> Table:
    return Table(
        f"{kind}_versions",
        METADATA,
        Column("vpd", Text, primary_key=True),
        Column("version", BigInteger, primary_key=True, autoincrement=False),
        Column("state", Text, nullable=False, comment="draft, applied or discarded"),
        Column("base", BigInteger, nullable=False, comment="the version that was in force when the draft was begun"),
        Column("before", BigInteger, comment="the version that this one took the place of"),
        Column("content", JSONB, nullable=False),
        Column("who", Text, nullable=False),
        Column("why", Text, nullable=False),
        Column("at", DateTime(timezone=True), nullable=False),
        Column("base_content", JSONB, comment="what its edits change; without it, version base as it is now"),
        Column("starts_on", Date, comment="if it was scheduled"),
        Column("shown", JSONB, nullable=False, server_default="[]", comment="digests of its last preview"),
        Index(f"{kind}_one_draft", "vpd", unique=True, postgresql_where=text("state = 'draft'")),
    )


MAPPING_VERSIONS: Final = _define_versions("mapping")
REQUIREMENT_VERSIONS: Final = _define_versions("requirement")

REQUIREMENT_STATE: Final = Table(
    "requirement_state",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("version", BigInteger, nullable=False, comment="active; 0: the requirements of bridge.yaml"),
    Column("next_version", BigInteger, comment="applied, and active from a later day"),
    Column("next_on", Date),
)

MAPPING_STATE: Final = Table(
    "mapping_state",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("version", BigInteger, nullable=False, comment="in force; 0: the mappings of bridge.yaml"),
    Column("next_version", BigInteger, comment="applied, and in force from a later day on"),
    Column("next_on", Date),
    Column("configured", JSONB, comment="the mappings of bridge.yaml, in force as version 0"),
    Column("mapped", JSONB, nullable=False, server_default="[]", comment="the certifications last published"),
    Column("mapped_number", BigInteger, nullable=False, server_default="0"),
    Column("framework", Text, nullable=False, server_default="", comment="the checksum of a trust's own framework"),
    Column("competences", JSONB, nullable=False, server_default="[]", comment="the mappings last published"),
    Column("questions", JSONB, nullable=False, server_default="[]", comment="the open questions last published"),
    Column("approved", JSONB, nullable=False, server_default="[]", comment="digests that an approver was shown"),
)

EDIT_BASES: Final = Table(
    "edit_bases",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("kind", Text, primary_key=True),
    Column("checksum", Text, primary_key=True),
    Column("content", JSONB, nullable=False, comment="what a form or a download with this checksum showed"),
)

LISTINGS: Final = Table(
    "listings",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, nullable=False),
    Column("certifications", JSONB, nullable=False),
    Column("unmappable", JSONB, nullable=False, server_default="[]"),
)

CATALOGUE_CHECKS: Final = Table(
    "catalogue_checks",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("inputs", Text, nullable=False, comment="identifies what it was made from"),
    Column("follows", Text, nullable=False, comment="nothing, days or files: what else makes it due"),
    Column("memory", JSONB, nullable=False),
    Column("unsettled", JSONB, nullable=False),
)
"""The last comparison of each trust's catalogue."""

LMS_ASSIGNMENTS: Final = Table(
    "lms_assignments",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("user_id", BigInteger, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("number", BigInteger, primary_key=True),
    Column("content", JSON, nullable=False),
)
"""Each ``AssignmentsChanged``."""

LMS_ASSIGNMENT_READS: Final = Table(
    "lms_assignment_reads",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, primary_key=True),
    Column("read_at", DateTime(timezone=True), nullable=False),
    Column("checksum", BigInteger, nullable=False),
    Column("has_arrived", Boolean, nullable=False, server_default="false"),
)
"""Each ``AssignmentsRead``, and whether all changes up to it are stored."""

UPLOADS: Final = Table(
    "uploads",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("key", Text, primary_key=True, comment="of the decision that is to be seen in the LMS"),
    Column("revision", BigInteger, nullable=False),
    Column("times", Integer, nullable=False, comment="how often the same was written"),
    Column("written_at", DateTime(timezone=True), comment="null: it is to be written again"),
    Column("due", Boolean, nullable=False, comment="the LMS has told since: look whether it shows it"),
    Index("uploads_due", "vpd", "person_id", postgresql_where=text("due")),
)

REDERIVE_QUEUE: Final = Table(
    "again",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True, comment="to be decided again"),
)

UNMAPPED_COMPETENCES: Final = Table(
    "missing",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("name", Text, primary_key=True, comment="a competence of which it was told once that no mapping covers it"),
)

NUMBER_HASH: Final = "md5(ltrim(employee_number, '0'))"

FORMER_NUMBERS: Final = Table(
    "former_numbers",
    METADATA,
    *(Column(name, Text, primary_key=True) for name in ("vpd", "digest", "person_id", "erased_as")),
)
"""Hashes of replaced employee numbers. An erased person's have no ``person_id``, but its hash in ``erased_as``."""

STAFF: Final = Table(
    "staff",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("human", Text, nullable=False, comment="person ID of the record that stands for this human"),
    Column("traits", ARRAY(Text), nullable=False, comment="what requirements may name; none: nothing is required"),
    Column("employee_number", Text, nullable=False, server_default=""),
    Column("name", Text, nullable=False, server_default="", comment="shown on request only"),
    Column("organisation_id", Text, nullable=False, server_default=""),
    Column("organisation_name", Text, nullable=False, server_default=""),
    Column("staff_group", Text, nullable=False, server_default=""),
    Column("position_name", Text, nullable=False, server_default=""),
    Column("state", Text, nullable=False, server_default=""),
    Column("email", Text, nullable=False, server_default=""),
    Column("manager_person_id", Text, nullable=False, server_default=""),
    Column("job_role", Text, nullable=False, server_default=""),
    Column("is_absent", Boolean, nullable=False, server_default=false()),
    Column("starts_on", Date),
    Column("organisation_ids", ARRAY(Text)),
    Column("expected_traits", ARRAY(Text), nullable=False, server_default="{}"),
    Index("staff_by_number", text(NUMBER_HASH)),
)

ORGANISATIONS: Final = Table(
    "organisations",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("organisation_id", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("name", Text, nullable=False),
    Column("parent_id", Text, nullable=False),
)

ORG_UNIT_NAMES: Final = Table(
    "org_unit_names",
    METADATA,
    *(Column(name, Text, primary_key=True) for name in ("vpd", "kind", "key", "name")),
    Column("revision", BigInteger, nullable=False),
    Column("seen_on", Date, nullable=False),
)
"""Every name that an organisation or position has had, because a rule may still use an old one."""

REQUIREMENT_WATCH: Final = Table(
    "requirement_watch",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("feed_day", Date, nullable=False),
    Column("inputs", Text),
    Column("census", JSONB),
)
"""The last count of each trust's requirements, and a text that identifies what it was counted from."""

FULL_FILES: Final = Table(
    "full_files",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("file_no", BigInteger, primary_key=True, autoincrement=False),
    Column("file", Text, nullable=False),
)
"""Every full file from ESR. ``comparisons`` has only those that say when they were made."""

REQUIREMENT_FINDINGS: Final = Table(
    "requirement_findings",
    METADATA,
    *(Column(name, Text, primary_key=True) for name in ("vpd", "kind", "key")),
    Column("message", Text, nullable=False),
    Column("found_at", DateTime(timezone=True), nullable=False),
    Column("affects_from", Date),
    Column("expected", JSONB),
)

HOLDINGS: Final = Table(
    "holdings",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("competence_id", Text, primary_key=True),
    Column("achieved_on", Date, primary_key=True),
    Column("expires_on", Date, comment="last valid day; null: for ever"),
)

MONTH_ENDS: Final = Table(
    "month_ends",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True, comment="the last day of the month"),
    Column("stored_at", DateTime(timezone=True), nullable=False),
    Column("figures", JSON, nullable=False, comment="counts by organisation, staff group and subject"),
    Column("settings", JSON, nullable=False, comment="the requirements and report rules in force"),
)

OPEN_MONTHS: Final = Table(
    "open_months",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True),
    Column("settings", JSONB),
    Column("mappings", JSONB),
    Column("is_planning", Boolean, nullable=False, server_default=false()),
    Column("is_cut_off", Boolean, nullable=False, server_default=false(), comment="later files need not wait"),
    Column("had_rule_doubt", Boolean, nullable=False, server_default=false()),
    Column("waits", JSONB, nullable=False, server_default="[]"),
    Column("waiting_since", DateTime(timezone=True), comment="when it was first in doubt"),
    Column("order", JSONB),
    Column("snapshot", JSONB),
)

MONTH_PEOPLE: Final = Table(
    "month_people",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("posts", JSONB, nullable=False),
    Column("training", JSONB, nullable=False, server_default="[]"),
)
"""ESR's data on the staff of an open month, until it is counted."""

MONTH_ENTRIES: Final = Table(
    "month_entries",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True),
    Column("number", Integer, primary_key=True, autoincrement=False),
    Column("action", Text, nullable=False),
    Column("at", DateTime(timezone=True), nullable=False),
    Column("who", Text, nullable=False),
    Column("why", Text, nullable=False),
    Column("valid", Integer),
    Column("required", Integer),
    Column("stored_at", DateTime(timezone=True)),
    Column("figures", JSON),
    Column("settings", JSON),
)

MONTH_ROWS: Final = Table(
    "month_rows",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True),
    Column("stamp", Text, primary_key=True, comment="of the count, as in its figures"),
    Column("name", Text, primary_key=True, comment="of the warehouse's table"),
    Column("person_id", Text, primary_key=True),
    Column("content", LargeBinary, nullable=False),
)
"""The rows behind each count of a month."""

SOURCE_MARKS: Final = Table(
    "source_marks",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("content", JSONB, nullable=False),
)
"""The newest ``SourcesApplied``."""

LMS_CHECKS: Final = Table(
    "lms_checks",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("day", Date, primary_key=True),
    Column("number", BigInteger, nullable=False),
    Column("content", JSONB, nullable=False),
)
"""Each day's last ``LmsChecked``."""

FIGURE_IMPORTS: Final = Table(
    "figure_imports",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, primary_key=True, autoincrement=False),
    Column("at", DateTime(timezone=True), nullable=False),
    Column("who", Text, nullable=False),
    Column("why", Text, nullable=False),
    Column("months", JSONB, nullable=False, comment="all imported months after this import"),
)

ANSWERS: Final = Table(
    "answers",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("key", Text, primary_key=True, comment="of the decision that ESR was told of"),
    Column("sent_file", Text, primary_key=True),
    Column("position", Integer, primary_key=True, comment="with the file: which item ESR answered"),
    Column("reference", Text, nullable=False),
    Column("change", Text, nullable=False, comment="new, correction, resend or withdrawal"),
    Column("state", Text, nullable=False, comment="confirmed, rejected or overdue"),
    Column("code", Text, nullable=False),
    Column("esr_record_id", Text, nullable=False),
    Column("competence_id", Text, nullable=False, comment="with the two days: what the item said"),
    Column("achieved_on", Text, nullable=False),
    Column("expires_on", Text, nullable=False),
    Column("revision", BigInteger, nullable=False),
    Column("heard_at", DateTime(timezone=True), nullable=False),
    Column("file_number", Integer, nullable=False, server_default="0"),
)

SUPERSEDED_RECORDS: Final = Table(
    "superseded_records",
    METADATA,
    *(Column(name, Text, primary_key=True) for name in ("vpd", "person_id", "reference")),
)
"""Each ``RecordSuperseded``. These records are not looked for in full files."""

COMPARISONS: Final = Table(
    "comparisons",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("file_no", BigInteger, primary_key=True, comment="of a full file"),
    Column("file", Text, nullable=False),
    Column("shows", DateTime(timezone=True), nullable=False, comment="moment up to which the file tells"),
    Column("compared", BigInteger, nullable=False, server_default="0"),
    Column("differences", BigInteger, nullable=False, server_default="0"),
    Column("compared_at", DateTime(timezone=True)),
    Index("comparisons_due", "vpd", "file_no", postgresql_where=text("compared_at IS NULL")),
)

DIFFERENCES: Final = Table(
    "differences",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("file_no", BigInteger, primary_key=True),
    Column("reference", Text, primary_key=True),
    Column("person_id", Text, nullable=False),
    Column("key", Text, nullable=False),
    Column("competence_id", Text, nullable=False),
    Column("achieved_on", Text, nullable=False),
    Column("expires_on", Text, nullable=False),
    Column("difference", Text, nullable=False, comment="missing, other_day or other_expiry"),
    Column("held", Text, nullable=False, comment="what the full file shows instead"),
)

EXEMPTIONS: Final = Table(
    "exemptions",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, Identity(), primary_key=True),
    Column("person_id", Text, nullable=False),
    Column("subject", Text, nullable=False, comment="the key of a subject or level"),
    Column("competence_id", Text, nullable=False, comment="of a competence outside any subject"),
    Column("title", Text, nullable=False),
    Column("reason", Text, nullable=False),
    Column("starts_on", Date, nullable=False),
    Column("ends_on", Date, nullable=False, comment="the last day; before starts_on if it was cancelled"),
    Column("who", Text, nullable=False),
    Column("at", DateTime(timezone=True), nullable=False),
    Column("ended_by", Text, nullable=False, server_default=""),
)
"""Ending one moves its last day, so it still counts for the days before."""

COMPETENCE_NAMES: Final = Table(
    "competence_names",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("competence_id", Text, primary_key=True),
    Column("name", Text, primary_key=True),
)
"""Every name that a definition has had, because an achievement may name its competence without the ID."""

COMPETENCE_STATES: Final = Table(
    "competence_states",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("competence_id", Text, primary_key=True),
    Column("file_no", BigInteger, primary_key=True, autoincrement=False),
    Column("name", Text, nullable=False),
    Column("frequency", Text, nullable=False),
    Column("units", Text, nullable=False),
    Column("last_update", Text, nullable=False),
    Column("received_on", Date, nullable=False),
)
"""A definition's name and renewal period in each file that changed them."""

RECALLS: Final = Table(
    "recalls",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, primary_key=True, autoincrement=False),
    Column("selection", JSONB, nullable=False),
    Column("who", Text, nullable=False),
    Column("why", Text, nullable=False),
    Column("at", DateTime(timezone=True), nullable=False),
)

RECALLED_RECORDS: Final = Table(
    "recalled_records",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("number", BigInteger, primary_key=True),
    Column("position", Integer, primary_key=True),
    Column("record", JSONB, nullable=False),
    Column("state", Text, nullable=False, comment="waiting, approved, rejected or undone"),
    Column("is_due", Boolean, nullable=False, server_default=false(), comment="not derived since"),
    Index("recalled_records_by_state", "vpd", "state", "number"),
)
"""The training that each recall selected when it was opened. Nothing joins later."""
