"""How a stored record is compared with a new reading of its lines, and which edits of a profile cause one."""

import hashlib
import re
from contextlib import closing
from unittest.mock import AsyncMock

import pytest

from services.ingest.esr.corrections import CorrectionWriter, read_correction
from services.ingest.rereading.comparer import ArchiveComparer
from services.ingest.rereading.comparison import correct_record
from services.ingest.rereading.earlier_definitions import EarlierDefinitions
from services.ingest.rereading.edits import LineEdits
from services.ingest.rereading.erased import ErasedPeople
from services.ingest.rereading.model import Coverage, RecordPair, RecordState
from services.ingest.rereading.preview import Preview
from services.ingest.rereading.workspace import Side, open_workspace
from services.ingest.source import FileOffset
from shared.contracts.feeds.stored_records import StoredRecord
from shared.esr import load_profile
from shared.esr.date_slices import find_slice
from shared.esr.specification.feed_digest import alters_values
from shared.facts import Fact, Version
from tests.dialects import misreading

PURGED, FULL, CHANGES = Version("purged", 1, 2), Version("full", 2, 2), Version("changes", 3, 2)
DIGEST = hashlib.sha256(b"901-1").hexdigest()[:32]


def correct(stored, read, entity="person", failed=(), earlier=()):
    def build_state(records):
        return RecordState([Fact("901", entity, "1", find_slice(entity, data), "", at, data) for at, data in records])

    coverage = Coverage(
        files={"full", "changes"},
        has_earlier_layout=earlier.__contains__,
        has_failed=failed.__contains__,
        list_dead_letters=lambda *_: [],
        outranks_full_file=lambda _: False,
        find_misread_id=lambda _: "",
    )
    correction = correct_record(RecordPair(entity, "1", build_state(stored), build_state(read)), coverage)
    return correction and [(line.type, line.fields) for line in correction.lines]


def starting(day, **facts):
    return {"effective_start": day, **facts}


def test_only_the_misread_slice_is_taken_away():
    history = (PURGED, starting("2019-01-01", effective_end="2020-01-11"))
    lines = correct([history, (FULL, starting("2020-12-01"))], [(FULL, starting("2020-01-12"))])
    assert lines == [("person.upsert", starting("2020-01-12", misread_slices='["2020-12-01"]'))]


def test_a_slice_that_esr_has_dropped_is_not_brought_back():
    read = [(FULL, starting("2026-03-02", system_person_type="EX_EMP")), (CHANGES, starting("2020-01-12"))]
    assert correct(read, read) is None
    assert correct([], read) == [("person.upsert", starting("2020-01-12"))]


@pytest.mark.parametrize(("stored_at", "expected"), [(PURGED, None), (FULL, [("person.delete", {"person_id": "1"})])])
def test_a_record_is_removed_only_if_its_file_was_read_again(stored_at, expected):
    assert correct([(stored_at, starting("2020-01-12"))], []) == expected


def test_a_record_from_a_line_that_fails_now_is_left_alone():
    assert correct([(CHANGES, starting("2026-03-02"))], [(FULL, starting("2020-01-12"))], failed=[CHANGES]) is None


def test_a_line_of_an_earlier_layout_stands_until_a_later_line_can_be_read():
    stored = [(FULL, starting("2020-12-01"))]
    assert correct(stored, [], earlier=[FULL]) is None
    assert correct(stored, [(PURGED, starting("2020-01-12"))], earlier=[FULL]) is None
    assert correct(stored, [(CHANGES, starting("2020-01-12"))], earlier=[FULL])


@pytest.mark.parametrize(("hire_date", "is_corrected"), [("2020-01-12", False), ("2020-12-01", True)])
def test_someone_out_of_scope_is_compared_by_what_is_stored(hire_date, is_corrected):
    stored = starting("2020-01-12", hire_date=hire_date, last_name="", is_minimised=True)
    read = starting("2020-01-12", hire_date="2020-01-12", last_name="Sampleton")
    assert bool(correct([(FULL, stored)], [(FULL, read)])) is is_corrected


def test_correcting_one_detail_does_not_bring_back_an_omitted_one():
    address = {"person_id": "1", "details": "office_email", "office_email": "a@trust.example"}
    title = {"person_id": "1", "details": "title", "title": "Dr"}
    stored = [(FULL, address | {"omitted_on": "2026-03-01"}), (CHANGES, title | {"title": "A"})]
    assert correct(stored, [(FULL, address), (CHANGES, title)], "person_detail") == [("person.detail", title)]


def test_a_misread_detail_is_left_blank_once():
    blank = {"person_id": "1", "details": "office_email"}
    stored = blank | {"office_email": "a@trust.example"}
    assert correct([(FULL, stored)], [], "person_detail") == [("person.detail", blank)]
    assert correct([(CHANGES, blank)], [], "person_detail") is None


async def compare(folder, entity, stored, read):
    """Return the correction's lines and the preview, given what each line of a file was and is read as."""
    preview = Preview()
    with open_workspace(folder, "901") as workspace, closing(CorrectionWriter(folder)) as writer:
        for side, records in ((Side.STORED, stored), (Side.READ, read)):
            for line, data in enumerate(records, 2):
                fact = Fact("901", entity, data[f"{entity}_id"], "", "", Version("full", 1, line), data)
                workspace.add([(side, fact)])
        comparer = ArchiveComparer(
            "901", workspace, ErasedPeople("901", {}, {}), preview, AsyncMock(), LineEdits(load_profile("esr-cstf"))
        )
        await comparer.write_correction(writer, [], [])
        return list(read_correction(writer.finish().path, FileOffset())), preview.list_sentences()


async def test_a_correction_keeps_each_persons_training_together(tmp_path):
    read = [{"competency_element_id": str(key), "person_id": owner} for key, owner in enumerate("2121")]
    lines, _ = await compare(tmp_path, "competency_element", [], read)
    assert [line.fields["person_id"] for line in lines] == list("1122")


@pytest.mark.parametrize(
    ("right_ids", "accounts"), [("123", []), ("456", []), ("356", ["1 account"]), ("213", ["2 accounts"])]
)
async def test_the_preview_warns_of_accounts_that_would_change_hands(tmp_path, right_ids, accounts):
    def number_people(ids):
        return [{"person_id": key, "last_name": name} for key, name in zip(ids, "ABC", strict=True)]

    _, sentences = await compare(tmp_path, "person", number_people("123"), number_people(right_ids))
    assert re.findall("Warning: (.*) would pass to another person", "\n".join(sentences)) == accounts


@pytest.mark.parametrize(
    ("read_as", "compared_as"), [([], "Year"), (["Month"], "Year"), (["Month", "Year"], "Year"), (["Year"], "Month")]
)
def test_an_earlier_period_was_misread_only_if_its_own_file_now_says_otherwise(read_as, compared_as):
    def define(version, units):
        return Fact("901", "competence", "31", "", "", version, {"units": units})

    definitions = EarlierDefinitions()
    stored = StoredRecord(key="31", slice="", file="", file_no=FULL.file_no, line=0, data={"units": "Month"})
    definitions.add_stored([stored])
    current = define(CHANGES, "Year")
    for fact in [*(define(FULL, units) for units in read_as), current]:
        definitions.compare(fact)
    assert definitions.apply_misreading("31", [current]) == [define(CHANGES, compared_as)]


def test_someone_who_came_back_has_nothing_from_before_their_erasure():
    erased = ErasedPeople("901", {}, {DIGEST: CHANGES.file_no})
    assert [erased.is_void({"person_id": "1"}, at.file_no) for at in (FULL, CHANGES)] == [True, False]


@pytest.mark.parametrize(
    ("edit", "is_read_again"),
    [
        (misreading.swap_day_and_month, True),
        (misreading.swap_columns("CMA", "date_from", "date_to"), True),
        (misreading.forget_record_type("CMD"), True),
        (misreading.take_as_current_state, True),
        (misreading.swap_columns("CNF", "person_id", "competence_id"), False),
        (lambda profile: profile["messages"].update(already_held=["E042"]), False),
        (lambda profile: profile["abilities"].update(detects_repeats=True), False),
    ],
)
def test_only_an_edit_about_the_feed_has_files_read_again(tmp_path, edit, is_read_again):
    misreading.write_profile(tmp_path / "before.yaml")
    misreading.write_profile(tmp_path / "after.yaml", edit)
    before, after = (load_profile(tmp_path / name).feed_digest for name in ("before.yaml", "after.yaml"))
    assert (before != after) is is_read_again


def replace_column(layout, name, text):
    def edit(profile):
        profile["records"][layout] = [
            text if line.startswith(f"{name} ") else line for line in profile["records"][layout]
        ]

    return edit


@pytest.mark.parametrize(
    ("edit", "alters"),
    [
        (lambda profile: profile["records"]["PRA"].append("pronouns X(30) I"), False),
        (lambda profile: profile["records"]["PRA"].insert(3, "pronouns X(30) O"), False),
        (lambda profile: profile["records"]["CMD"].pop(), False),
        (lambda profile: profile.update(kinds_records={"ignore_silently": ["NEW"]}), False),
        (replace_column("PRA", "last_name", "last_name X(240) O"), False),
        (replace_column("PRA", "middle_names", "middle_names X(150) I"), True),
        (misreading.swap_columns("CMD", "competency_element_id", "person_id"), True),
        (misreading.swap_columns("PRA", "last_name", "first_name"), True),
        (misreading.swap_day_and_month, True),
        (misreading.forget_record_type("CMD"), True),
        (misreading.take_as_current_state, True),
    ],
)
def test_an_edit_alters_values_only_if_it_concerns_a_column_that_is_kept(tmp_path, edit, alters):
    misreading.write_profile(tmp_path / "before.yaml")
    misreading.write_profile(tmp_path / "after.yaml", edit)
    before, after = (load_profile(tmp_path / name).feed_digest for name in ("before.yaml", "after.yaml"))
    assert alters_values(before, after) is alters
    assert alters_values(before.split()[0], after)  # as an earlier release stored it
