"""Record messages: valid ones are decoded, and invalid ones are refused without echoing their values."""

from datetime import date, datetime

import msgspec
import pytest

from shared import records
from shared.errors import RecordError
from shared.facts import Deletion, Fact, Version
from shared.messaging.message import Message

CANARY = "Zoë Canary-Placeholder"


class Columns(msgspec.Struct, frozen=True):
    person_id: str
    starts: date
    at: datetime | None = None
    ends: date | None = None


def message(
    body: bytes = b'{"person_id":"1"}',
    *,
    vpd: str = "999",
    file_no: int = 7,
    line: int = 3,
    type: str = "person.upsert",  # noqa: A002 - the message's own word
) -> Message:
    return Message(
        exchange="esr.records",
        message_id="m",
        body=body,
        vpd=vpd,
        file="A.DAT",
        file_no=file_no,
        line=line,
        type=type,
    )


def record(**fields: str) -> records.Record:
    return records.Record(message(), "person", "upsert", fields)


def test_record_has_entity_action_columns_and_version() -> None:
    decoded = records.decode(message(records.encode({"person_id": "1", "last_name": "O'Placeholder"})))
    assert (decoded.entity, decoded.action) == ("person", "upsert")
    assert decoded.fields == {"person_id": "1", "last_name": "O'Placeholder"}
    assert decoded.version == Version("A.DAT", 7, 3)


@pytest.mark.parametrize("lost", [message(vpd=""), message(file_no=0), message(line=0)])
def test_message_without_its_origin_is_refused_with_r900(lost: Message) -> None:
    with pytest.raises(RecordError, match=r"^R900:"):
        records.decode(lost)


@pytest.mark.parametrize("body", [b"", b"[]", b"{", b'{"a":1}', b'{"a":null}', b'{"a":{"b":"c"}}', b"\xff"])
def test_a_body_that_is_no_flat_object_of_texts_is_refused_with_r901(body: bytes) -> None:
    with pytest.raises(RecordError, match=r"^R901:"):
        records.decode(message(body))


def test_a_nul_character_is_refused_with_r106_before_it_reaches_the_database() -> None:
    with pytest.raises(RecordError, match=r"^R106:"):
        records.decode(message(rb'{"last_name":"a\u0000b"}'))


def test_columns_are_read_as_dates() -> None:
    decoded = records.read(record(person_id="1", starts="2026-03-03"), Columns)
    assert decoded == Columns("1", date(2026, 3, 3))


def test_unknown_columns_are_ignored() -> None:
    assert records.read(record(person_id="1", starts="2026-03-03", more="x"), Columns).person_id == "1"


@pytest.mark.parametrize(
    ("fields", "column"),
    [
        ({"starts": "2026-03-03"}, "person_id is missing"),
        ({"person_id": "1", "starts": "03/03/2026"}, "starts is not a valid date"),
    ],
)
def test_a_missing_or_malformed_column_is_refused_with_r902_and_its_name(fields: dict[str, str], column: str) -> None:
    with pytest.raises(RecordError, match=rf"^R902: person: {column}$"):
        records.read(record(**fields), Columns)


def test_the_value_of_a_malformed_column_is_not_repeated() -> None:
    with pytest.raises(RecordError) as refused:
        records.read(record(person_id="1", starts=CANARY), Columns)
    assert "Canary" not in str(refused.value)


@pytest.mark.parametrize(
    "wrong",
    [{"at": "20260303"}, {"at": "1772496000"}, {"at": "1772496000.5"}, {"ends": "null"}, {"starts": "20260303"}],
)
def test_values_that_would_not_parse_from_a_stored_fact_are_refused(wrong: dict[str, str]) -> None:
    """Facts are stored as text and parsed strictly later, so a leniently accepted value would break its person."""
    fields = {"person_id": "1", "starts": "2026-03-03"} | wrong
    with pytest.raises(RecordError, match=r"^R902:"):
        records.read(record(**fields), Columns)


def test_invalid_message_does_not_fail_the_rest_of_its_batch() -> None:
    good, bad = message(), message(b"[]", line=4)

    def fact(item: records.Record) -> Fact:
        return Fact(item.message.vpd, item.entity, "1", "", "", item.version, dict(item.fields))

    def deletion(item: records.Record) -> Deletion:
        raise RecordError("X1", f"nobody deletes a {item.entity}")

    batch = records.sort_out([bad, good, bad, message(line=5, type="person.delete")], fact, deletion)

    assert [item.message for item, _ in batch.facts] == [good]
    assert batch.deletions == []
    assert [(item.line, error.record_code) for item, error in batch.faulty] == [(4, "R901"), (4, "R901"), (5, "X1")]
