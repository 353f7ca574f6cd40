"""The tables of ``confirmations``: items sent, ESR's confirmations, anomalies and completion history."""

from typing import Any, Final

from sqlalchemy import BigInteger, Boolean, Column, Date, DateTime, Index, Integer, MetaData, Table, Text, text

from shared.db import tables

SCHEMA: Final = "confirmations"
METADATA: Final = MetaData(schema=SCHEMA)

OUTBOX: Final = tables.outbox(METADATA)
LINE_FATES: Final = tables.line_fates(METADATA)
NIGHTS: Final = tables.nights(METADATA)
NIGHT_RUNS: Final = tables.night_runs(METADATA)
RETELLINGS: Final = tables.retellings(METADATA)

UNKNOWN_COUNT: Final = -1
"""Stored for a count that a summary does not give."""


def _text(name: str, comment: str | None = None) -> Column[str]:
    return Column(name, Text, nullable=False, server_default="", comment=comment)


def _number(name: str, comment: str | None = None) -> Column[int]:
    return Column(name, Integer, nullable=False, server_default="0", comment=comment)


def _flag(name: str, comment: str | None = None) -> Column[bool]:
    return Column(name, Boolean, nullable=False, server_default=text("false"), comment=comment)


def _file_no(name: str = "file_no") -> Column[int]:
    return Column(name, BigInteger, nullable=False, server_default="0")


def _key(*names: str) -> list[Column[Any]]:
    kinds: dict[str, type[Any]] = {"line": Integer, "position": Integer}
    return [Column(name, kinds.get(name, Text), primary_key=True, autoincrement=False) for name in names]


ITEMS: Final = Table(
    "items",
    METADATA,
    *_key("vpd", "sent_file", "position"),
    _text("reference"),
    _text("person_id"),
    _text("key", "the completion's own, given by the LMS"),
    _text("competence_id"),
    _text("achieved_on"),
    _text("expires_on"),
    _text("change", "new, correction, resend or withdrawal"),
    _text("replaces"),
    Column("sent_at", DateTime(timezone=True), nullable=False),
    Column("sent_on", Date, nullable=False, comment="the UK day of sent_at"),
    _text("state", "open, confirmed or rejected"),
    _text("code"),
    _flag("warning"),
    _text("esr_record_id"),
    Column("revision", BigInteger, nullable=False, server_default="0"),
    _flag("own", "whether an answer to the record itself settled it, not one to its file"),
    _text("answer_file"),
    _file_no("answer_no"),
    _number("answer_line"),
    Column("settled_at", DateTime(timezone=True)),
    Column("overdue_at", DateTime(timezone=True), comment="when it was told that no answer came in time"),
    _number("file_number"),
    _text("employee_number"),
    _text("competence_name"),
    Index("items_by_employee", "vpd", "employee_number"),
    Index("items_by_reference", "vpd", "reference"),
    Index("items_by_person", "vpd", "person_id", "key"),
    Index("items_by_key", "vpd", "key"),
    Index("items_by_state", "vpd", "state", "sent_file", "position"),
    Index("items_open", "vpd", "sent_on", postgresql_where=text("state = 'open'")),
    Index("items_by_code", "vpd", "code", "sent_file", "position", postgresql_where=text("code <> ''")),
    Index("items_refused", "vpd", "code", "sent_on", postgresql_where=text("state = 'rejected'")),
)

SENT_FILES: Final = Table(
    "sent_files",
    METADATA,
    *_key("vpd", "sent_file"),
    Column("sent_at", DateTime(timezone=True)),
    Column("sent_on", Date),
    _number("sent", "items; 0 while only an answer names the file"),
    _number("confirmed"),
    _number("refused"),
    _number("file_number"),
    Index("sent_files_by_day", "vpd", "sent_on", "sent_file"),
)
"""Each row is also the lock for matching that file's items. Items neither confirmed nor refused are open."""

ANSWERS: Final = Table(
    "answers",
    METADATA,
    *_key("vpd", "file", "line"),
    _file_no(),
    _text("reference"),
    _number("position", "0: no number"),
    _text("record_type"),
    _text("status"),
    _text("kind"),
    _text("code"),
    _text("esr_record_id"),
    _text("person_id", "whom ESR took the record to be about; empty where it does not say"),
    _text("sent_file", "the completion file that it answers; empty until that is known"),
    _number("head", "the line of its summary"),
    _flag("void", "its summary says nothing of records"),
    _flag("fits", "there is an item with this reference in that file"),
    _flag("told", "that it does not fit"),
    _text("employee_number"),
    _text("competence_id"),
    _text("competence_name"),
    _text("achieved_on"),
    _text("message_text"),
    _text("named_file"),
    _number("named_number"),
    _flag("lacks_reference"),
    _text("search"),
    Index("answers_by_person", "vpd", "person_id", postgresql_where=text("search <> ''")),
    Index("answers_by_employee", "vpd", "employee_number", postgresql_where=text("search <> ''")),
    Index("answers_to_search", "vpd", "search", "file", "line", postgresql_where=text("search IN ('due', 'missed')")),
    Index("answers_by_file", "vpd", "sent_file", "reference"),
    Index("answers_by_reference", "vpd", "reference"),
    Index("answers_unfit", "vpd", "file", "line", postgresql_where=text("NOT fits AND NOT told")),
)
"""``named_file`` or ``named_number`` is the completion file as the line itself gives it. ``matching.search`` fills in
``sent_file`` and ``reference`` where ``search`` is set, and reports those lines itself, so they count as ``told``."""

FILE_ANSWERS: Final = Table(
    "file_answers",
    METADATA,
    *_key("vpd", "file", "line"),
    _file_no(),
    _text("sent_file"),
    _text("status"),
    _text("code"),
    _number("success"),
    _number("warned"),
    _number("failed"),
    _number("seen_success", "items that its lines answer, counted once the file is complete"),
    _number("seen_warned"),
    _number("seen_failed"),
    _flag("known", "the file was sent, and its answer is told"),
    _flag("told", "that no such file was sent"),
    _number("named_number"),
    _text("message_text"),
    Column("listed", Integer, nullable=False, server_default=str(UNKNOWN_COUNT)),
    _number("seen_lines"),
    Index("file_answers_by_file", "vpd", "sent_file"),
    Index("file_answers_unknown", "vpd", "file", "line", postgresql_where=text("NOT known AND NOT told")),
)

ANSWER_FILES: Final = Table(
    "cmc_files",
    METADATA,
    *_key("vpd", "file"),
    _file_no(),
    _number("prefix", "every record up to this line is here, so the summary above each is certain"),
    _flag("complete"),
    _number("last_sent_number"),
    Column("received_at", DateTime(timezone=True)),
)

FILES_READ: Final = Table("files_read", METADATA, *_key("vpd"), Column("at", DateTime(timezone=True), nullable=False))

FINDINGS: Final = Table(
    "findings",
    METADATA,
    *_key("vpd", "file", "line", "reason"),
    _file_no(),
    _text("reference"),
    _text("sent_file"),
    _flag("stands", "false: mended by what came later"),
    _flag("told"),
    Column("found_at", DateTime(timezone=True), nullable=False, server_default=text("now()")),
    Index("findings_standing", "vpd", "file", "line", postgresql_where=text("stands")),
    Index("findings_untold", "vpd", "file", postgresql_where=text("stands AND NOT told")),
)

COMPLETIONS: Final = Table(
    "completions",
    METADATA,
    *_key("vpd", "person_id", "key"),
    _file_no("revision"),
    _text("stream"),
    _text("file"),
    _file_no(),
    _text("certification"),
    _text("competence_id"),
    _text("competence_name"),
    _text("achieved_on"),
    _text("expires_on"),
    _text("reason"),
    _file_no("withdrawn"),
    _text("withdrawn_reason"),
    _file_no("withheld"),
    _text("withheld_code"),
    Index("completions_by_key", "vpd", "key"),
)
"""The latest state of each completion. ``withdrawn`` and ``withheld`` hold the revisions of those events."""

DIFFERENCES: Final = Table(
    "differences",
    METADATA,
    *_key("vpd", "reference", "file", "difference"),
    _file_no(),
    _text("person_id"),
    _text("key"),
    _text("held"),
    Index("differences_by_person", "vpd", "person_id", "key"),
)
