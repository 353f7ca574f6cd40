"""A dialect: what one specification of ESR's interface says, as a plain value."""

from dataclasses import dataclass, field

DATES = {
    "effective_start", "effective_end", "date_of_birth", "hire_date", "actual_termination_date", "date_from", "date_to",
    "previous_date_from",
}  # fmt: skip
TIMESTAMPS = {"created", "previous_run", "current_run", "last_update"}
NUMBERS = {
    "record_count", "sequence", "record_position", "record_line", "confirmed_number", "records_read", "records_success",
    "records_warning", "records_failed", "renewal_period_frequency", "months",
}  # fmt: skip

UPSERT, DELETE = ("insert", "update"), ("delete",)
OWN_RECORD = ("person_id", "competence_id")


@dataclass(frozen=True)
class Column:
    fact: str
    mandatory: bool = False
    constant: str = ""
    words: dict[str, str] = field(default_factory=dict)
    """ESR's word for each value, if it has its own."""


@dataclass(frozen=True)
class Layout:
    code: str
    subject: str
    columns: tuple[Column, ...]
    changes: tuple[str, ...] = UPSERT
    """The changes that such a line expresses. To ESR they are new, correction and withdrawal."""

    @property
    def facts(self):
        return [column.fact for column in self.columns]


@dataclass(frozen=True)
class Syntax:
    encoding: str = "iso-8859-1"
    delimiter: str = "~"
    quoting: str = "none"
    date: str = "YYYYMMDD"
    timestamp: str = "YYYYMMDD HHMMSS"
    null_timestamp: str = "00000000 000000"
    open_end_year: int | None = 4712
    line_ending: str = "\r\n"


@dataclass(frozen=True)
class Envelope:
    header: Layout | None
    trailer: Layout | None
    counted: str = "data_records"
    syntax: Syntax = Syntax()


@dataclass(frozen=True)
class FileKind:
    code: str
    role: str
    name: str
    envelope: Envelope
    layouts: tuple[Layout, ...]
    counter: str = ""
    group: str = ""
    """STAFF or APPLICANTS, if the file has only those people. Its name then says so."""


@dataclass(frozen=True)
class FeedRules:
    current_state: bool = False
    skips_quiet_nights: bool = False
    number_step: int = 1
    """More than 1 if other customers share the numbers."""
    deletes_withdrawn_applicants: bool = False
    reversal_keeps_slice: bool = False
    """A reversed termination rewrites the leaver's date slice, instead of reopening the one before."""
    training_key: tuple[str, ...] = ("competency_element_id",)


@dataclass(frozen=True)
class LoadRules:
    correction: str = "replace"
    repeat: str = "warns"
    """For a second record of one person, competence and day, ESR ``warns``, ``fails`` or ``loads`` it again."""
    renews_in_place: bool = False
    calculates_expiry: bool = False


@dataclass(frozen=True)
class AnswerRules:
    detail: str = "every_record"
    in_order: bool = False
    """An answer is identified only by its own place in the file."""
    several_lines: bool = False
    lists_reasons: bool = True
    """The specification lists ESR's messages, so a profile can classify them."""


@dataclass(frozen=True)
class Dialect:
    name: str
    kinds: tuple[FileKind, ...]
    feed: FeedRules = FeedRules()
    loading: LoadRules = LoadRules()
    answers: AnswerRules = AnswerRules()
    own_column_names: bool = False
    lacks: str = ""
    """An essential fact that it does not have."""

    def find_kind(self, role):
        return next((kind for kind in self.kinds if kind.role == role), None)

    def list_facts(self, subject):
        layouts = [layout for kind in self.kinds if kind.role != "receipts" for layout in kind.layouts]
        return {fact for layout in layouts if layout.subject == subject for fact in layout.facts}

    @property
    def can_withdraw(self):
        return any("withdrawal" in layout.changes for layout in self.find_kind("completions").layouts)

    @property
    def explains_rejections(self):
        return self.answers.lists_reasons and bool({"message_code", "message_text"} & self.list_facts("answer"))


def parse_columns(text, words=None):
    """Read columns such as ``person_id! title supplier=LMS1 3``: mandatory, optional, constant and three unused."""
    columns = []
    for entry in text.split():
        if entry.isdigit():
            columns += [Column("unused")] * int(entry)
            continue
        fact, _, constant = entry.removesuffix("!").partition("=")
        columns.append(Column(fact, entry != fact, constant, (words or {}).get(fact, {})))
    return tuple(columns)
