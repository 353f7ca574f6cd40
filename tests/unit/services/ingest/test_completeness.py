"""What full files prove by omitting a record."""

import pytest

from services.ingest.checking.completeness import FailedRecords, FullFile, find_completeness
from services.ingest.domain import FeedKind
from services.ingest.source import FileOffset, SourceLine
from shared.events.omissions import Completeness

KINDS = {
    "STAFF": FeedKind(complete_for=frozenset({"employees", "applicants"})),
    "OFFERS": FeedKind(complete_for=frozenset({"applicants"})),
}


def test_file_that_may_be_cut_off_ends_only_what_the_previous_one_omitted_too():
    latest, previous = FullFile(9, "OFFERS", is_whole=False), FullFile(5, "OFFERS", is_whole=False)
    assert find_completeness([latest, previous], KINDS) == {"applicants": Completeness(5, 5)}
    assert find_completeness([latest], KINDS) == {"applicants": Completeness(0, 0)}


def test_record_that_several_kinds_may_have_ends_when_all_omit_it():
    files = [FullFile(number, kind, is_whole=True) for number, kind in ((9, "STAFF"), (7, "OFFERS"), (5, "STAFF"))]
    assert find_completeness(files, KINDS) == {"employees": Completeness(9, 5), "applicants": Completeness(7, 0)}


@pytest.mark.parametrize(
    ("routing", "fields", "hidden"),
    [
        ("person.upsert", {"person_id": "1001"}, set()),
        ("person.upsert", {"person_id": "10\ufffd1"}, {"employees", "assignments", "achievements"}),
        ("competency_element.upsert", {"competency_element_id": "7"}, set()),
        ("competency_element.upsert", {}, {"achievements"}),
        ("position.upsert", {}, set()),
        ("post.upsert", {"employee_number": "", "assignment_number": ""}, {"posts"}),
    ],
)
def test_failed_line_that_names_nothing_could_be_any_record_of_its_kind(routing, fields, hidden):
    failed = FailedRecords()
    failed.add(SourceLine(2, routing, fields, FileOffset()))
    assert set(filter(failed.hides, ("employees", "assignments", "achievements", "posts"))) == hidden
