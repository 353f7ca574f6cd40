"""Completion batches sent over HTTP: what is accepted, what is refused, and the resulting file."""

import json
from datetime import datetime
from pathlib import Path
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.ingest.file_names import COMPLETIONS_NAME
from services.ingest.lms.batch import MAX_BATCH_RECORDS, Batch, BatchTooLargeError, read_batch
from services.ingest.lms.files import LmsFileSource
from services.ingest.source import FileOffset, SourceLine
from shared.codes import LmsCode
from shared.esr.faults import RecordCode
from shared.formats.parsing.unicode import normalise_typography
from shared.lms.files import FIELDS, list_lms_profiles, load_lms_profile, native_profile

ITEM = {
    "reference": "r1",
    "user_idnumber": "999-9000001",
    "certification_idnumber": "FIRE",
    "completed_at": "2026-03-03T14:22:10+00:00",
    "expires_on": "2028-03-03",
    "course_idnumber": "C1",
    "method": "e-Learning",
}


def body(*items: object, **more: object) -> bytes:
    return json.dumps({"completions": list(items), **more}).encode()


def accepted_batch(*items: object) -> Batch:
    batch = read_batch("999", body(*items))
    assert isinstance(batch, Batch), batch
    return batch


def item_errors(*items: object) -> list[tuple[int | None, str, str]]:
    return body_errors(body(*items))


def body_errors(payload: bytes) -> list[tuple[int | None, str, str]]:
    result = read_batch("999", payload)
    assert isinstance(result, list), "the batch was taken"
    return [(error.index, error.field, error.code) for error in result]


def read_back(batch: Batch, folder: Path, profile: str = "esrbridge-completions") -> list[SourceLine]:
    path = folder / "batch.csv"
    path.write_bytes(batch.content)
    source = LmsFileSource(load_lms_profile(profile), "999")
    checked = source.check(path, batch.name, "999")
    assert (checked.faults, checked.records) == ((), batch.records)
    return list(source.read_records(path, batch.name, FileOffset()))


@pytest.mark.parametrize("profile", list_lms_profiles())
def test_batch_file_is_readable_under_every_trust_profile(profile: str, tmp_path: Path) -> None:
    batch = accepted_batch(ITEM, ITEM | {"reference": "r2", "expires_on": ""})
    assert COMPLETIONS_NAME.fullmatch(batch.name)
    assert batch.sha256.startswith(batch.receipt)
    first, second = read_back(batch, tmp_path, profile)
    assert (first.fields, first.faults, first.line) == (ITEM, (), 2)
    assert second.fields == {
        name: value for name, value in (ITEM | {"reference": "r2"}).items() if name != "expires_on"
    }


def test_a_person_may_be_named_by_the_person_id_alone(tmp_path: Path) -> None:
    item = {name: value for name, value in ITEM.items() if name != "user_idnumber"} | {"person_id": "9000001"}
    assert accepted_batch(item) == accepted_batch(ITEM)


def test_omitted_null_and_blank_fields_are_equivalent() -> None:
    short = {name: ITEM[name] for name in FIELDS[:4]}
    blanks = {"expires_on": None, "course_idnumber": "", "method": " ", "person_id": None}
    assert accepted_batch(short) == accepted_batch(short | blanks)


def test_receipt_does_not_depend_on_json_formatting() -> None:
    reformatted = json.dumps(
        {"event": "x", "completions": [{key: f" {ITEM[key]} " for key in reversed(ITEM)}]}, indent=4
    )
    assert read_batch("999", reformatted.encode()) == accepted_batch(ITEM)
    assert accepted_batch(ITEM).receipt != accepted_batch(ITEM | {"expires_on": "2028-03-04"}).receipt


def test_bom_and_utf16_bodies_give_the_same_receipt() -> None:
    for encoding in ("utf-8-sig", "utf-16"):
        batch = read_batch("999", body(ITEM).decode().encode(encoding))
        assert isinstance(batch, Batch)
        assert batch.receipt == accepted_batch(ITEM).receipt


def test_duplicate_completion_counts_once() -> None:
    other = ITEM | {"reference": "r2"}
    assert accepted_batch(ITEM, other, ITEM, other | {"method": "e-Learning "}) == accepted_batch(ITEM, other)
    assert accepted_batch(ITEM, other, ITEM).records == 2


def test_conflicting_reference_is_l106_and_names_the_first_item() -> None:
    conflicting = ITEM | {"completed_at": "2026-03-04T09:00:00+00:00"}
    [error] = read_batch("999", body(ITEM | {"reference": "r0"}, ITEM, conflicting))  # type: ignore[misc]
    assert (error.index, error.field, error.code) == (2, "reference", "L106")
    assert error.text.endswith("see also item 1")


def test_every_error_of_every_completion_is_reported() -> None:
    assert item_errors(
        ITEM | {"reference": "", "completed_at": "soon"},
        ITEM,
        {"reference": "r3", "colour": "red", "method": 5, "user_idnumber": "998-1"},
        "r4",
        ITEM | {"reference": "r5", "certification_idnumber": "F" * 256, "course_idnumber": "\0"},
    ) == [
        (0, "completed_at", "L103"),
        (0, "reference", "L101"),
        (2, "colour", "L105"),
        (2, "method", "L105"),
        (2, "user_idnumber", "L102"),
        (2, "certification_idnumber", "L101"),
        (2, "completed_at", "L101"),
        (3, "", "L105"),
        (4, "certification_idnumber", "L104"),
    ]


def test_a_person_named_twice_or_by_a_number_is_l105_and_nothing_else() -> None:
    assert item_errors(ITEM | {"person_id": "9000001"}) == [(0, "person_id", "L105")]
    short = {name: value for name, value in ITEM.items() if name != "user_idnumber"}
    assert item_errors(short | {"person_id": 9000001}) == [(0, "person_id", "L105")]
    assert item_errors(short) == [(0, "user_idnumber", "L101")]


def test_errors_do_not_echo_values() -> None:
    canary = dict.fromkeys(FIELDS, "Canary\0" * 50)
    result = read_batch("999", body(canary | {"person_id": "Canary"}, canary | {"method": "Canary"}))
    assert isinstance(result, list)
    assert {*LmsCode, RecordCode.R106} >= {error.code for error in result}
    assert "Canary" not in repr(result)


@pytest.mark.parametrize(
    "said",
    [
        b"",
        b"null",
        b"[]",
        b"{}",
        b'{"completions": []}',
        b'{"completions": {}}',
        b'{"completions": null}',
        b'{"completions": [',
        b'{"completions": ["\x81"]}',
        b'{"completions": ["\\ud800"]}',
        b'{"completions": [NaN]}',
        b'{"completions": [1e999]}',
        b"[" * 200_000,
        b"\x00",
    ],
)
def test_body_without_a_list_of_completions_is_l005(said: bytes) -> None:
    assert body_errors(said) == [(None, "completions", "L005")]


def test_batch_size_limit_is_inclusive() -> None:
    items = [ITEM | {"reference": str(number)} for number in range(MAX_BATCH_RECORDS)]
    assert accepted_batch(*items).records == MAX_BATCH_RECORDS
    with pytest.raises(BatchTooLargeError):
        read_batch("999", body(*items, ITEM))


VALUES = (st.text(max_size=12) | st.text(st.sampled_from('a,";\r\n\t \x1c\x85\ufeff é'), max_size=12)).map(
    normalise_typography
)  # typographic characters from word processors are normalised on reading


@given(
    items=st.lists(
        st.fixed_dictionaries(
            {
                "certification_idnumber": VALUES,
                "completed_at": st.datetimes(datetime(1979, 1, 1), datetime(2100, 1, 1)).map(datetime.isoformat),  # noqa: DTZ001
                "user_idnumber": VALUES.map(lambda text: f"999-{text}"),
            },
            optional={"course_idnumber": VALUES, "method": VALUES, "expires_on": st.dates().map(str)},
        ),
        min_size=1,
        max_size=5,
    )
)
def test_accepted_batch_round_trips(items: list[dict[str, str]], tmp_path_factory: pytest.TempPathFactory) -> None:
    items = [item | {"reference": f"r{number}"} for number, item in enumerate(items)]
    batch = read_batch("999", msgspec.json.encode({"completions": items}))
    if isinstance(batch, Batch):
        lines = read_back(batch, tmp_path_factory.mktemp("batch"))
        assert all(not line.faults for line in lines)
        assert [line.fields for line in lines] == [
            {name: text for name in FIELDS if (text := item.get(name, "").strip())} for item in items
        ]
    else:
        assert {error.code for error in batch} <= {"L101", "L102", "L110", "R106"}


JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.sampled_from([*FIELDS, "person_id", "x"]), inner),
    max_leaves=20,
)


@given(said=JSON.map(lambda items: {"completions": items}) | JSON)
def test_any_json_ends_in_a_batch_or_in_named_codes(said: Any) -> None:
    result = read_batch("999", msgspec.json.encode(said))
    if not isinstance(result, Batch):
        assert result
        assert all(error.code in {*LmsCode, RecordCode.R106} for error in result)


@given(said=st.binary(max_size=60))
def test_any_bytes_end_in_named_codes(said: bytes) -> None:
    assert body_errors(said) == [(None, "completions", "L005")]


def test_withdrawn_column_is_written_only_when_used(tmp_path: Path) -> None:
    plain, withdrawn = accepted_batch(ITEM), accepted_batch(ITEM | {"withdrawn": "yes"})
    assert b"withdrawn" not in plain.content
    assert accepted_batch(ITEM | {"withdrawn": "no"}).receipt == plain.receipt != withdrawn.receipt
    (read,) = read_back(withdrawn, tmp_path)
    assert read.fields["withdrawn"] == "yes"


def test_neighbours_items_are_counted_but_neither_validated_nor_stored(tmp_path: Path) -> None:
    theirs = ITEM | {"user_idnumber": "998-7000001", "completed_at": "nonsense\0"}
    batch = read_batch("999", body(theirs, ITEM, theirs | {"reference": None}), neighbours={"998"})
    assert isinstance(batch, Batch)
    assert (batch.records, b"7000001" in batch.content) == (3, False)
    path = tmp_path / batch.name
    path.write_bytes(batch.content)
    source = LmsFileSource(native_profile(), "999", neighbours={"998"})
    assert source.check(path, batch.name, "999").faults == ()
    lines = source.read_records(path, batch.name, FileOffset())
    assert [(bool(line.ignored), line.faults) for line in lines] == [(True, ()), (False, ()), (True, ())]


@pytest.mark.parametrize("idnumber", ["997-7000001", "998-", "998", "9980-1"])
def test_unknown_prefix_is_refused_on_a_shared_site(idnumber: str) -> None:
    faults = read_batch("999", body(ITEM | {"user_idnumber": idnumber}), neighbours={"998"})
    assert isinstance(faults, list)
    assert [fault.code for fault in faults] == ["L102"]
