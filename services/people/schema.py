"""The tables of ``people``."""

from typing import Final

from sqlalchemy import BigInteger, Boolean, Column, Date, DateTime, Index, MetaData, Table, Text, false, text
from sqlalchemy.dialects.postgresql import ARRAY, JSONB

from shared.db import tables

SCHEMA: Final = "people"
METADATA: Final = MetaData(schema=SCHEMA)

OUTBOX: Final = tables.outbox(METADATA)
LINE_FATES: Final = tables.line_fates(METADATA)
FACTS: Final = tables.facts(METADATA)
DELETIONS: Final = tables.deletions(METADATA)
NIGHTS: Final = tables.nights(METADATA)
NIGHT_RUNS: Final = tables.night_runs(METADATA)
RETELLINGS: Final = tables.retellings(METADATA)
TOLD: Final = tables.told(METADATA)

PEOPLE: Final = Table(
    "people",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("state", Text, nullable=False),
    Column("revision", BigInteger, nullable=False),
    Column("person", JSONB, nullable=False),
    Column("file_no", BigInteger, nullable=False, comment="newest file the derivation rests on"),
    Column("due", Date, comment="next business day on which the derivation may change by itself"),
    Column("employee_number", Text, nullable=False, server_default=""),
    Column("identity", Text, nullable=False, server_default="", comment="digest of what was compared with others"),
    Column("ended_on", Date, comment="when it became inactive"),
    Column("ended_as", Text, comment="its state before that"),
    Column("needs_details", Boolean, nullable=False, server_default=text("false"), comment="minimised, but in scope"),
    Column("former_numbers", ARRAY(Text), comment="employee numbers that ESR has replaced"),
    Column("scope_change", Text, nullable=False, server_default="", comment="joins, enters or leaves, once reviewed"),
    Column("awaits_answer", Boolean, nullable=False, server_default=false(), comment="whether a question holds it"),
    Index("people_by_due", "due"),
    Index("people_changing_scope", "vpd", postgresql_where=text("scope_change <> ''")),
    Index("people_by_state", "vpd", "state"),
    Index("people_by_employee_number", "vpd", "employee_number", postgresql_where=text("employee_number <> ''")),
)

REDERIVE_QUEUE: Final = Table(
    "again",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True, comment="to be derived again"),
    Column("file", Text, nullable=False, comment="the file that is the reason, else empty"),
    Column("file_no", BigInteger, nullable=False),
)

HIERARCHY: Final = Table(
    "hierarchy",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("kind", Text, primary_key=True, comment="organisation or position"),
    Column("key", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("item", JSONB, nullable=False),
    Column("due", Date, comment="next business day on which the item may change by itself"),
    Index("hierarchy_by_due", "due"),
)

RESTRICTIONS: Final = Table(
    "restrictions",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("content", JSONB, nullable=False, comment="the section people of bridge.yaml as applied"),
    Column("at", DateTime(timezone=True), nullable=False),
    Column("who", Text, nullable=False),
    Column("why", Text, nullable=False),
    Column("ni_numbers", Boolean, nullable=False, server_default=false(), comment="whether these are told"),
    Column("partners", JSONB, nullable=False, server_default="{}", comment="the agreements in force"),
    Column("targets", JSONB, nullable=False, server_default="{}", comment="matched, vacant or asked, for each value"),
    Column("file_no", BigInteger, nullable=False, server_default="0", comment="ESR's newest complete file"),
    Column("needs_review", Boolean, nullable=False, server_default=false()),
    Column("shown", JSONB, nullable=False, server_default="[]", comment="digests of the last preview"),
    Column(
        "approved",
        JSONB,
        nullable=False,
        server_default="[]",
        comment="those that were approved, until the next review",
    ),
    Column("first_day", Date, comment="when the trust's people were first derived, if that is known"),
)

DUPLICATES: Final = Table(
    "duplicates",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True, comment="the lower of the two person IDs"),
    Column("other_person_id", Text, primary_key=True),
    Column("agree", JSONB, nullable=False, comment="names of the columns in which the two agree"),
    Column("state", Text, nullable=False, comment="open, gone (they agree no more), same or different"),
    Column("revision", BigInteger, nullable=False),
    Column("who", Text, nullable=False, server_default=""),
    Column("why", Text, nullable=False, server_default=""),
    Column("decided_at", DateTime(timezone=True)),
    Index("duplicates_by_other", "vpd", "other_person_id"),
)

LINKS: Final = Table(
    "links",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("other_vpd", Text, primary_key=True),
    Column("other_person_id", Text, primary_key=True),
    Column("purpose", Text, primary_key=True),
    Column("is_host", Boolean, nullable=False),
    Column("state", Text, nullable=False, comment="as in duplicates"),
    Column("agree", JSONB, nullable=False),
    Column("employee_number", Text, nullable=False),
    Column("periods", JSONB, nullable=False, comment="last day of each placement by its first"),
    Column("decided_by", Text, nullable=False, comment="the deciding operator's trust, or empty"),
    Column("who", Text, nullable=False),
    Column("why", Text, nullable=False),
    Column("decided_at", DateTime(timezone=True)),
)

UNLINKED_PLACEMENTS: Final = Table(
    "unlinked_placements",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("employer_vpd", Text, nullable=False),
    Column("reason", Text, nullable=False),
)

# These indexes find the people in an org unit and possible duplicates. They are on facts, which are committed before
# deriving, so the later of two replicas sees the other's. Queries omit the entity: without statistics, it could lead
# the planner to scan all of a trust's rows.
ORG_UNIT_COLUMNS: Final = {"position": "position_id", "organisation": "organisation_id"}

Index(
    "facts_by_position",
    FACTS.c.vpd,
    text("(data ->> 'position_id')"),
    postgresql_where=text("owner <> '' AND (data ->> 'position_id') IS NOT NULL"),
    _table=FACTS,
)
Index(
    "facts_by_organisation",
    FACTS.c.vpd,
    text("(data ->> 'organisation_id')"),
    postgresql_where=text("owner <> '' AND (data ->> 'organisation_id') IS NOT NULL"),
    _table=FACTS,
)
Index(
    "facts_by_ni_number",
    FACTS.c.vpd,
    text("(data ->> 'ni_number')"),
    postgresql_where=text("(data ->> 'ni_number') IS NOT NULL"),
    _table=FACTS,
)
Index(
    "facts_by_birth_and_name",
    FACTS.c.vpd,
    text("(data ->> 'date_of_birth')"),
    text("regexp_replace(lower((data ->> 'last_name') COLLATE \"C\"), '[^a-z]', '', 'g')"),
    postgresql_where=text("(data ->> 'date_of_birth') IS NOT NULL"),
    _table=FACTS,
)
Index(
    "facts_by_birth_and_previous_name",
    FACTS.c.vpd,
    text("(data ->> 'date_of_birth')"),
    text("regexp_replace(lower((data ->> 'previous_last_name') COLLATE \"C\"), '[^a-z]', '', 'g')"),
    postgresql_where=text("(data ->> 'previous_last_name') IS NOT NULL"),
    _table=FACTS,
)

IS_IMPLIED: Final = """(duplicates.state = 'open' AND (
    SELECT count(DISTINCT COALESCE(NULLIF(p.person->>'same_as', ''), p.person_id)) = 1 AND count(*) = 2
    FROM people.people p
    WHERE p.vpd = duplicates.vpd AND p.person_id IN (duplicates.person_id, duplicates.other_person_id)))"""
"""SQL condition: an open pair needs no decision, because both records are merged with a third."""
