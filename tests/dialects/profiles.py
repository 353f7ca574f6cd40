"""Writes the profile for a dialect, as a reader of docs/reference/profiles.md would from its specification."""

from datetime import date

from tests.dialects.dialect import DATES, DELETE, NUMBERS, TIMESTAMPS, UPSERT
from tests.dialects.esr.files import DATE_FORMS

_RECORDS = {
    "person": "person", "contact": "person.detail", "leaving": "person.detail", "assignment": "assignment",
    "competence": "competence", "training": "competency_element", "answer": "confirmation",
    "summary": "confirmation_file",
}  # fmt: skip
_ASSIGNMENT_FACTS = {"assignment_id", "assignment_type", "system_assignment_status", "user_assignment_status"}
_PERIOD_FACTS = {"renewal_period_frequency", "renewal_period_units"}
_SUMMARY_FACTS = {
    "confirmed_file",
    "confirmed_number",
    "file_status",
    "records_read",
    "records_success",
    "records_failed",
}
_OFFERS = {"Offered Post Conditional": "OFFERED", "Terminate Application": "NOT_OFFERED"}
_PHRASES = {
    "person_unknown": "person * not found",
    "already_held": "already exists",
    "newer_held": "later award",
    "record_unknown": "element not found",
}


def build_profile(dialect):
    usual_syntax = dialect.kinds[0].envelope.syntax
    profile = {"profile": dialect.name, "physical": _describe_syntax(usual_syntax)}
    profile |= {"kinds": {}, "records": {}, "meaning": {}}
    for kind in dialect.kinds:
        profile["kinds"][kind.code] = _describe_kind(dialect, kind, usual_syntax)
        for layout in filter(None, (kind.envelope.header, *kind.layouts, kind.envelope.trailer)):
            writer = _LayoutWriter(dialect, kind, layout)
            profile["records"][layout.code] = writer.describe_columns()
            if meaning := writer.describe_meaning():
                profile["meaning"][layout.code] = meaning
    if dialect.feed.number_step > 1:
        profile["control"] = {"sequence": {"gap": "accept"}}
    profile["abilities"] = {
        "feed": "current_state" if dialect.feed.current_state else "date_slices",
        "skips_quiet_nights": dialect.feed.skips_quiet_nights,
        "correction": dialect.loading.correction,
        "detects_repeats": dialect.loading.repeat != "loads",
        "renews_in_place": dialect.loading.renews_in_place,
    }
    if dialect.explains_rejections:
        columns = [column for layout in dialect.find_kind("answers").layouts for column in layout.columns]
        messages = next((column.words for column in columns if column.fact == "message_code"), _PHRASES)
        profile["messages"] = {reason: [message] for reason, message in messages.items()}
    return profile


def _describe_syntax(syntax):
    copied = ("encoding", "delimiter", "quoting", "date", "timestamp", "null_timestamp")
    physical = {name: getattr(syntax, name) for name in copied}
    physical["line_ending"] = {"write": "lf" if syntax.line_ending == "\n" else "crlf"}
    if syntax.open_end_year == date.max.year:
        physical["open_end_dates"] = {"add": [date.max.strftime(DATE_FORMS[syntax.date]).upper()]}
    return physical


def _describe_kind(dialect, kind, usual_syntax):
    envelope = kind.envelope
    entry = {
        "role": kind.role,
        "name": kind.name,
        "header": envelope.header.code if envelope.header else "none",
        "trailer": envelope.trailer.code if envelope.trailer else "none",
        "trailer_count": envelope.counted,
        "records": [layout.code for layout in kind.layouts],
    }
    if envelope.syntax != usual_syntax:
        entry["physical"] = _describe_syntax(envelope.syntax)
    if kind.counter:
        entry["counter"] = kind.counter
    if kind.role == "answers":
        entry["name"] = kind.name.replace("{confirmed_", "{")
        entry["detail"] = dialect.answers.detail
    return entry


class _LayoutWriter:
    def __init__(self, dialect, kind, layout):
        self._dialect = dialect
        self._kind = kind
        self._layout = layout
        self._is_envelope = layout.subject in ("header", "trailer")
        variable = [column for column in layout.columns if not column.constant]
        self._columns = {column.fact: column for column in variable if column.fact not in ("record_type", "unused")}

    def describe_columns(self):
        return [self._describe_column(place, column) for place, column in enumerate(self._layout.columns)]

    def _describe_column(self, place, column):
        if column.fact == "unused" or self._is_redundant(column.fact):
            return f"spare_{place} X(30) I"
        types = {"D": DATES, "T": TIMESTAMPS, "N(9)": NUMBERS, "L(3)": {"vpd", "vpd_code"}}
        column_type = next((name for name, facts in types.items() if column.fact in facts), "X(240)")
        text = f"{self._name_column(column.fact)} {column_type} {'M' if column.mandatory else 'O'}"
        return f"{text} = {column.constant}" if column.constant else text

    def _is_redundant(self, fact):
        return self._layout.changes == DELETE and fact == "competence_name" and "competence_id" in self._columns

    def _name_column(self, fact):
        if self._dialect.own_column_names and not self._is_envelope and fact in self._columns:
            return f"their_{fact[::-1]}"  # reversed, so that an error about the column does not name the fact
        return fact

    def describe_meaning(self):
        if self._layout.subject == "lookup":
            return "none"
        if self._is_envelope:
            summary = _select(self._list_sources(), _SUMMARY_FACTS)
            return _build_rule("confirmation_file", "facts", summary) if summary else None
        if self._kind.role in ("completions", "receipts"):
            return self._describe_outgoing()
        if self._kind.role == "answers":
            return self._describe_answer()
        return self._describe_feed()

    def _describe_outgoing(self):
        changes = self._layout.changes
        sources = {}
        for fact, column in self._columns.items():
            words = _select(column.words, changes) if fact == "change" else column.words
            source = {"from": fact, "values": dict(words)} if words else fact
            if part := {"person_office": 1, "person_serial": 2}.get(fact):
                source = {"from": "person_id", "split": "-", "part": part}
            sources[self._name_column(fact)] = source
        if self._kind.role == "receipts":
            return _build_rule(_RECORDS[self._layout.subject], "columns", sources)
        records = sorted({"completion.delete" if change == "withdrawal" else "completion" for change in changes})
        rule = _build_rule(records if len(records) > 1 else records[0], "columns", sources)
        if records == ["completion"] and any(layout.changes == ("correction",) for layout in self._kind.layouts):
            rule["when"] = {"change": changes[0]}
        return rule

    def _list_sources(self):
        """Return where each fact of a line from ESR comes from."""
        sources = {}
        for fact, column in self._columns.items():
            sources[fact] = self._name_column(fact)
            if column.words and fact != "message_code":
                values = {word: _OFFERS.get(value, value) for value, word in column.words.items()}
                sources[fact] = {"from": sources[fact], "values": values}
        sources.pop("mark", None)
        if "person_office" in sources:
            sources["person_id"] = {"join": [sources.pop("person_office"), sources.pop("person_serial")]}
        if months := sources.pop("months", None):
            sources |= {"renewal_period_frequency": months, "renewal_period_units": {"constant": "Month"}}
        if period := sources.pop("period", None):
            sources["renewal_period_frequency"] = {"from": period, "split": " ", "part": 1}
            sources["renewal_period_units"] = {"from": period, "split": " ", "part": 2}
        return sources

    def _describe_answer(self):
        sources = self._list_sources()
        if "{confirmed_seq" in self._kind.name:
            sources["confirmed_number"] = "file.seq"
        if self._dialect.answers.in_order and self._layout.subject == "answer":
            sources["record_position"] = "line.position"
        return _build_rule(_RECORDS[self._layout.subject], "facts", sources)

    def _describe_feed(self):
        record = _RECORDS[self._layout.subject]
        sources = self._list_sources()
        split = {"person": self._split_person, "training": self._split_training, "competence": _define_competence}
        records = split[self._layout.subject](sources) if self._layout.subject in split else {record: sources}
        upserts = [_build_rule(name, "facts", facts) for name, facts in records.items()]
        if self._layout.changes == UPSERT:
            return upserts
        deletion = _build_rule(f"{record}.delete", "facts", _select(records[record], {f"{record}_id"}))
        if self._layout.changes == DELETE:
            return deletion
        mark, words = self._name_column("mark"), self._columns["mark"].words
        kept = sorted({words[change] for change in UPSERT})
        return [deletion | {"when": {mark: words["delete"]}}, *(rule | {"when": {mark: kept}} for rule in upserts)]

    def _split_person(self, sources):
        person = _select(sources, sources.keys() - _ASSIGNMENT_FACTS)
        if self._kind.group:
            person["system_person_type"] = {"from": "file.group", "values": {"STAFF": "EMP", "APPLICANTS": "APL"}}
        elif "system_person_type" not in person and "employee_number" in person:
            person["system_person_type"] = {"from": person["employee_number"], "if_empty": "APL", "otherwise": "EMP"}
        if "assignment_id" not in sources:
            return {"person": person}
        assignment = _select(sources, {*_ASSIGNMENT_FACTS, "person_id", "effective_start", "effective_end"})
        return {"person": person, "assignment": assignment}

    def _split_training(self, sources):
        training = _select(sources, sources.keys() - _PERIOD_FACTS)
        if "competence_name" in training:
            training["competency_name"] = training.pop("competence_name")
        if "competency_element_id" not in training:
            training["competency_element_id"] = {"join": [self._name_column(fact) for fact in self._list_key_facts()]}
        definition = _define_competence(sources, dated=False) if sources.keys() & _PERIOD_FACTS else {}
        return {"competency_element": training} | definition

    def _list_key_facts(self):
        """Every layout has to give the same key, so it is made of what a deletion has."""
        [deletion] = [
            other for other in self._kind.layouts if other.subject == "training" and "delete" in other.changes
        ]
        competence = "competence_id" if "competence_id" in deletion.facts else "competence_name"
        facts = ["person_id", "person_office", "person_serial", competence]
        if "date_from" in self._dialect.feed.training_key:
            facts.append("date_from")
        return [fact for fact in facts if fact in deletion.facts]


def _define_competence(sources, *, dated=True):
    facts = sources if dated else _select(sources, {"competence_id", "competence_name", *_PERIOD_FACTS})
    if "competence_name" in facts:
        facts.setdefault("competence_id", facts["competence_name"])
    return {"competence": facts}


def _select(entries, names):
    return {name: value for name, value in entries.items() if name in names}


def _build_rule(record, section, sources):
    """A column with the name of its fact needs no entry."""
    entries = {name: source for name, source in sources.items() if name != source}
    return {"record": record, section: entries} if entries else {"record": record}
