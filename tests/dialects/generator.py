"""Draws a dialect from a seed. Choices are independent, except where a combination would make no sense for ESR."""

from collections import defaultdict
from dataclasses import replace
from random import Random
from string import ascii_uppercase

from tests.dialects.dialect import (
    DELETE,
    OWN_RECORD,
    UPSERT,
    AnswerRules,
    Column,
    Dialect,
    Envelope,
    FeedRules,
    FileKind,
    Layout,
    LoadRules,
    Syntax,
    parse_columns,
)
from tests.dialects.esr.feed import APPLICANT_STATUSES, SYSTEM_STATUSES
from tests.dialects.esr.files import DATE_FORMS, TIMESTAMP_FORMS
from tests.dialects.esr.loading import MESSAGES

INCOMPLETE_EVERY = 25
"""Every so many seeds, a dialect lacks the next of the essential facts."""
ESSENTIAL_FACTS = (
    ("person", "last_name"), ("completion", "date_from"), ("training", "date_from"), ("training", "person_id"),
    ("completion", "competence_id"), ("completion", "person_id"), ("person", "person_id"),
    ("training", "competence_id"),
)  # fmt: skip
_SUBSTITUTES = {
    "person_id": {"person_office", "person_serial", "employee_number", "ni_number"},
    "competence_id": {"competence_name"},
}
_VOCABULARIES = {
    # The values, and the sets of words that ESR may have for them. An empty set keeps the values.
    "mark": (UPSERT + DELETE, ["I,U,D", "A,A,D", ",,Y", "Insert,Update,Delete"]),
    "change": (("new", "correction", "withdrawal"), ["N,U,D", "ADD,AMEND,REMOVE", "1,2,3"]),
    "system_person_type": (SYSTEM_STATUSES, ["", "E,L,A,W", "Employee,Ex-employee,Applicant,Ex-applicant"]),
    "system_assignment_status": (SYSTEM_STATUSES.values(), ["", "1,3,5,8"]),
    "applicant_status": (APPLICANT_STATUSES.values(), ["", "OC,WD"]),
    "renewal_period_units": (["Year"], ["", "YR"]),
    "competency_status": (["ACHIEVED"], ["", "Awarded"]),
    "load_status": (("SUCCESS", "FAIL"), ["", "S,F", "Loaded,Rejected", "0,1", "Y,N"]),
    "file_status": (("SUCCESS", "PARTIAL", "FAIL", "DUPLICATE"), ["", "OK,PART,REJ,DUP"]),
    "message_type": (("ERROR", "WARNING", "INFO"), ["", "E,W,I"]),
    "message_code": (MESSAGES, ["E010,E042,E043,E077", "HR_51612,HR_51648,HR_51649,HR_7220"]),
}


def draw_dialect(seed):
    dialect = _Generator(seed).draw()
    turn, remainder = divmod(seed, INCOMPLETE_EVERY)
    if remainder:
        return replace(dialect, lacks=_find_missing_date(dialect))
    return _remove_fact(dialect, *ESSENTIAL_FACTS[turn % len(ESSENTIAL_FACTS)])


def _find_missing_date(dialect):
    """Files about the same things have no order if they have neither dates nor one counter."""
    full = dialect.find_kind("full")
    header_facts = full.envelope.header.facts if full.envelope.header else []
    is_dated = "{date" in full.name or not {"created", "current_run"}.isdisjoint(header_facts)
    counters = defaultdict(set)
    for kind in dialect.kinds:
        for layout in kind.layouts if kind.role in ("full", "changes") else ():
            counters["detail" if layout.subject in ("contact", "leaving") else layout.subject].add(kind.counter)
    has_one_counter = all(len(shared) == 1 for shared in counters.values())
    return "" if is_dated or has_one_counter else "{date}"


def _remove_fact(dialect, subject, fact):
    removed = {fact, *_SUBSTITUTES.get(fact, ())}

    def reduce(layout):
        columns = tuple(Column("unused") if column.fact in removed else column for column in layout.columns)
        return replace(layout, columns=columns) if layout.subject == subject else layout

    kinds = tuple(replace(kind, layouts=tuple(map(reduce, kind.layouts))) for kind in dialect.kinds)
    return replace(dialect, kinds=kinds, lacks=fact)


class _Generator:
    """The constructor makes the choices that several kinds of file have to agree on."""

    def __init__(self, seed):
        self._seed = seed
        self._random = Random(seed)
        self._codes = set()
        self._words = {}
        for fact, (values, choices) in _VOCABULARIES.items():
            if words := self._pick(*choices):
                self._words[fact] = dict(zip(values, words.split(","), strict=True))
        self._syntax = self._draw_syntax()
        self._files = self._pick("one", "one", "one", "people_and_training", "each_subject", "applicants_apart")
        self._marks_changes = self._files == "each_subject" or self._chance(0.4)
        self._person = "person_office! person_serial!" if self._chance(0.15) else "person_id!"
        self._has_competence_ids = self._chance(0.85)
        self._has_record_ids = self._chance(0.75)
        self._has_person_type = self._files != "applicants_apart" and self._chance(0.75)
        self._status_on = self._pick("person", "assignment", "nothing")
        self._matching = self._pick("reference", "position", "line", "order", "content")
        self._answers = self._draw_answer_rules()
        self._loading = self._draw_load_rules()
        self._feed = self._draw_feed_rules()
        self._sent_content = f"{self._pick(self._person, self._person, 'employee_number!')} {self._draw_competence()}"

    def draw(self):
        feed = self._draw_feed_kinds()
        completions = self._draw_completion_kind()
        kinds = [*feed, completions, self._draw_answer_kind(completions)]
        if self._chance(0.3):
            kinds.append(self._draw_receipt_kind(feed))
        return Dialect(f"seed-{self._seed}", tuple(kinds), self._feed, self._loading, self._answers, self._chance(0.5))

    def _chance(self, probability):
        return self._random.random() < probability

    def _pick(self, *choices):
        return self._random.choice(choices)

    def _pick_some(self, columns, probability=0.5):
        return " ".join(column for column in columns.split() if self._chance(probability))

    # What ESR does

    def _draw_answer_rules(self):
        in_order = self._matching == "order"
        [detail] = self._random.choices(["every_record", "exceptions_only", "file_only"], [6, 3, 1])
        several_lines = not in_order and self._chance(0.25)
        return AnswerRules("every_record" if in_order else detail, in_order, several_lines, self._chance(0.7))

    def _draw_load_rules(self):
        correction = self._pick("replace", "update", "update", "same_day", "withdraw_and_add", "none")
        can_explain = self._answers.lists_reasons and self._answers.detail != "file_only"
        repeat = self._pick("loads", "warns", "fails" if can_explain else "loads")
        calculates_expiry = correction != "same_day" and self._chance(0.15)
        return LoadRules(correction, repeat, self._chance(0.2), calculates_expiry)

    def _draw_feed_rules(self):
        content_key = OWN_RECORD if self._loading.renews_in_place else (*OWN_RECORD, "date_from")
        return FeedRules(
            current_state=self._files == "applicants_apart" or self._chance(0.4),
            skips_quiet_nights=self._chance(0.3),
            number_step=13 if self._chance(0.15) else 1,
            deletes_withdrawn_applicants=self._status_on == "nothing" and not self._has_person_type,
            reversal_keeps_slice=self._chance(0.3),
            training_key=("competency_element_id",) if self._has_record_ids else content_key,
        )

    # Names, envelopes and syntax

    def _draw_code(self):
        code = "".join(self._random.choices(ascii_uppercase, k=self._pick(2, 3, 3, 3, 5)))
        if code in self._codes:
            return self._draw_code()
        self._codes.add(code)
        return code

    def _draw_syntax(self):
        delimiter = self._pick("~", "~", "\t", ",", "|")
        occurs_in_values = delimiter in ",|"
        return Syntax(
            encoding=self._pick("iso-8859-1", "utf-8", "windows-1252"),
            delimiter=delimiter,
            quoting=self._pick("when_needed", "always") if occurs_in_values or self._chance(0.2) else "none",
            date=self._pick(*DATE_FORMS),
            timestamp=self._pick(*TIMESTAMP_FORMS),
            null_timestamp=self._pick("00000000 000000", ""),
            open_end_year=self._pick(4712, 9999, None),
            line_ending=self._pick("\r\n", "\n"),
        )

    def _draw_stamp(self):
        """Return the part of a name that tells the files of one kind apart."""
        return self._pick("{date}_{seq}", "{date}_{seq}", "{date:DDMMYYYY}_{seq:4}", "{seq:6}", "{date}_{time}")

    def _draw_envelope(self, header_facts=""):
        header = f"{self._pick_some('file_name! created! vpd! sequence! source=ESR period_type=M')} {header_facts}"
        header += self._pick("", " previous_run current_run!")
        trailer = f"record_count! {self._pick_some('file_name! end=EOF', 0.2)}"
        return Envelope(
            self._draw_layout("header", header) if header_facts or self._chance(0.85) else None,
            self._draw_layout("trailer", trailer) if self._chance(0.8) else None,
            self._pick("data_records", "all_lines", "all_but_trailer"),
            self._syntax if self._chance(0.7) else self._draw_syntax(),
        )

    def _draw_layout(self, subject, text, changes=UPSERT):
        columns = list({column.fact: column for column in parse_columns(text, self._words)}.values())
        columns += [Column("unused")] * self._pick(0, 0, 1, 3)
        self._random.shuffle(columns)
        return Layout(self._draw_code(), subject, (Column("record_type", True), *columns), changes)

    def _draw_kind(self, role, stamp, envelope, layouts):
        code = self._draw_code()
        prefix = self._pick("GO_{vpd}_CSF", "GI_{vpd}", "{vpd}-LMS", "ESR")
        return FileKind(code, role, f"{prefix}_{code}_{stamp}.{self._pick('DAT', 'csv')}", envelope, tuple(layouts))

    def _make_table(self, kind):
        """Turn a file with one layout into a table with headings, and without record types."""
        [layout] = kind.layouts
        columns = layout.columns[1:]
        headings = tuple(Column(f"heading_{place}", True, f"Column {place}") for place in range(len(columns)))
        envelope = replace(kind.envelope, header=Layout(self._draw_code(), "header", headings), trailer=None)
        return replace(kind, envelope=envelope, layouts=(replace(layout, columns=columns),))

    # The feed

    def _draw_competence(self):
        if not self._has_competence_ids:
            return "competence_name!"
        return self._pick("competence_id!", "competence_name!", "competence_id! competence_name!")

    def _draw_deletable(self, subject, key, columns):
        if self._marks_changes:
            return [self._draw_layout(subject, f"mark {key} {columns}", UPSERT + DELETE)]
        return [self._draw_layout(subject, f"{key} {columns}"), self._draw_layout(subject, key, DELETE)]

    def _draw_people(self):
        layouts = []
        dates = "effective_start! effective_end"
        columns = ["last_name! first_name employee_number date_of_birth ni_number"]
        columns.append(self._pick_some("applicant_number hire_date", 0.7))
        columns.append(self._pick(dates, "") if self._feed.current_state else dates)
        if self._has_person_type:
            columns.append("system_person_type!")
        for subject, fact in (("contact", "office_email"), ("leaving", "actual_termination_date")):
            if self._chance(0.25):
                layouts.append(self._draw_layout(subject, f"{self._person} {fact}"))
            else:
                columns.append(fact)
        assignment = f"assignment_id! {dates} assignment_type! system_assignment_status! user_assignment_status"
        if self._status_on == "person":
            columns.append("applicant_status")
        elif self._status_on == "assignment" and self._chance(0.3):
            columns.append(assignment)
        elif self._status_on == "assignment":
            layouts.append(self._draw_layout("assignment", f"{self._person} {assignment}"))
        return layouts + self._draw_deletable("person", self._person, " ".join(columns))

    def _draw_training(self):
        period = self._pick("renewal_period_frequency renewal_period_units", "months", "period")
        definition = f"competence_name! {period} {'competence_id!' if self._has_competence_ids else ''}"
        content = f"{self._person} {self._draw_competence()}"
        columns = f"{content} date_from! {self._pick_some('competency_type competency_status')}"
        if not self._loading.calculates_expiry or self._chance(0.5):
            columns += " date_to"
        key = "competency_element_id!" if self._has_record_ids else content
        if "date_from" in self._feed.training_key:
            key += " date_from!"
        if self._chance(0.15):
            return self._draw_deletable("training", key, f"{columns} {definition}")
        definitions = self._draw_layout("competence", f"{definition} {self._pick_some('date_from date_to')}")
        return [definitions, *self._draw_deletable("training", key, columns)]

    def _draw_feed_kinds(self):
        people, training = self._draw_people(), self._draw_training()
        lookups = [self._draw_layout("lookup", "1")] if self._chance(0.3) else []
        contents = {
            "one": {"": people + training + lookups},
            "people_and_training": {"people": people, "training": training + lookups},
            "each_subject": {layout.subject: [layout] for layout in people + training},
            "applicants_apart": {"applicants": people, "staff": people, "training": training},
        }[self._files]
        roles = ["full"] if self._marks_changes and self._chance(0.1) else ["full", "changes"]
        counts_full_files_apart = self._chance(0.2)
        has_tables = self._files == "each_subject" and self._chance(0.6)
        stamp = self._pick("", "", "{job}_") + self._draw_stamp()
        if has_tables and self._chance(0.5):
            stamp = self._pick("{date}", "{date}_{seq}")
        envelope = self._draw_envelope()
        kinds = []
        for counter, layouts in contents.items():
            group = counter.upper() if counter in ("applicants", "staff") else ""
            shuffled = self._random.sample(layouts, len(layouts))
            for role in roles:
                kind = self._draw_kind(role, f"{{group}}_{stamp}" if group else stamp, envelope, shuffled)
                own_counter = f"{counter or 'all'}_{role}" if counts_full_files_apart else counter
                kind = replace(kind, counter=own_counter, group=group)
                kinds.append(self._make_table(kind) if has_tables else kind)
        return kinds

    # Completions, answers and receipts

    def _draw_completion_kind(self):
        correction = self._loading.correction
        reference = "lms_reference!" if correction == "replace" or self._matching == "reference" else ""
        wanted = "last_name! first_name date_of_birth! ni_number! vpd_code! record_position! source_course level=1"
        columns = f"{reference} {self._sent_content} date_from! {self._pick_some(wanted, 0.3)}"
        if not self._loading.calculates_expiry:
            columns += " date_to"
        if self._loading.renews_in_place and self._has_record_ids and self._chance(0.5):
            columns += " held_record_id"
        updated = "esr_record_id" if self._has_record_ids and self._chance(0.6) else "previous_date_from"
        corrected = {"replace": "replaces_reference", "update": updated, "same_day": ""}.get(correction)
        changes = ("new",) if corrected is None else ("new", "correction")
        can_withdraw = correction == "withdraw_and_add" or (correction != "none" and self._chance(0.6))
        style = self._pick("action_column", "own_layouts", "plain")
        if style == "action_column":
            changes += ("withdrawal",) if can_withdraw else ()
            layouts = [self._draw_layout("completion", f"change! {columns} {corrected or ''}", changes)]
        elif style == "own_layouts" and corrected:
            layouts = [self._draw_layout("completion", columns, ("new",))]
            layouts.append(self._draw_layout("completion", f"{columns} {corrected}!", ("correction",)))
        else:
            layouts = [self._draw_layout("completion", f"{columns} {corrected or ''}", changes)]
        if can_withdraw and style != "action_column":
            layouts.append(self._draw_withdrawal(reference))
        kind = self._draw_kind("completions", self._draw_stamp(), self._draw_envelope(), layouts)
        return self._make_table(kind) if len(layouts) == 1 and self._chance(0.2) else kind

    def _draw_withdrawal(self, reference):
        content = self._sent_content if self._loading.renews_in_place else f"{self._sent_content} date_from!"
        key = self._pick(content, reference or content, "esr_record_id!" if self._has_record_ids else content)
        repeated_in_answer = {"reference": reference, "content": content}.get(self._matching, "")
        return self._draw_layout("completion", f"{key} {repeated_in_answer}", ("withdrawal",))

    def _draw_answer_kind(self, completions):
        detail = self._answers.detail
        is_numbered = "{seq" in completions.name
        answered = self._pick("confirmed_file!", "confirmed_number!") if is_numbered else "confirmed_file!"
        places = ["summary", "header", *(["name"] if is_numbered else [])]
        if detail == "every_record":
            places += ["line", *(["nowhere"] if self._matching in ("reference", "content") else [])]
        place = self._pick(*places)
        totals = self._pick_some("file_status! records_read! records_success! records_failed!")
        if detail == "file_only":
            totals += " file_status!"
        layouts = [] if detail == "file_only" else [self._draw_answer(answered if place == "line" else "")]
        if place == "summary" or (place == "name" and detail != "every_record"):
            summary = self._draw_layout("summary", f"{answered if place == 'summary' else 'records_read!'} {totals}")
            layouts.insert(self._pick(0, 0, 1), summary)
        stamp = self._draw_stamp()
        if place == "name":
            stamp = (
                self._pick("{date}_", "{confirmed_date}_" if "{date" in completions.name else "") + "{confirmed_seq}"
            )
        envelope = self._draw_envelope(f"{answered} {totals}" if place == "header" else "")
        return self._draw_kind("answers", stamp, envelope, layouts)

    def _draw_answer(self, answered):
        content = f"{self._sent_content.replace('!', '')} {self._pick_some('date_from', 0.7)}"
        keys = {"reference": "echoed_reference!", "position": "record_position!", "line": "record_line!", "order": ""}
        columns = [answered, "load_status!", keys.get(self._matching, content), self._pick("", content)]
        columns.append(self._pick("message_text", "message_code", "message_code message_text"))
        columns.append(self._pick_some("message_type esr_record_id" if self._has_record_ids else "message_type"))
        return self._draw_layout("answer", " ".join(columns))

    def _draw_receipt_kind(self, feed):
        counts = self._pick_some("records_read! records_success! records_failed!")
        layouts = [self._draw_layout("summary", f"confirmed_file! file_status! {counts}")]
        if self._chance(0.6):
            layouts.append(self._draw_layout("answer", "record_position! load_status! message_text"))
        has_one_sequence = all("{seq" in kind.name and not kind.counter for kind in feed)
        repeated = "{confirmed_date}_{confirmed_seq}" if "{date" in feed[0].name else "{confirmed_seq}"
        usual_stamp = repeated if has_one_sequence else "{date}_{seq}"
        stamp = self._pick(usual_stamp, self._draw_stamp())
        return self._draw_kind("receipts", stamp, self._draw_envelope(), layouts)
