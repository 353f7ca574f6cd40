"""Encoding messages as AMQP frames: nothing is lost, and messages from other publishers do no harm."""

import struct
from datetime import UTC, datetime
from typing import Any

import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from pamqp import frame
from pamqp.commands import Basic
from pamqp.header import ContentHeader

from shared.messaging.frames import MAX_CACHED_ENCODINGS, FrameEncoder
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, RECORDS
from shared.messaging.wire import from_delivery, from_frames

words = st.text(st.characters(exclude_categories=["Cs"]), max_size=40)
short = st.text(alphabet="abcXYZ.-_0123456789", min_size=1, max_size=60)

messages = st.builds(
    Message,
    exchange=st.sampled_from([EVENTS, RECORDS]),
    type=short,
    message_id=short,
    vpd=st.from_regex(r"[0-9]{3,4}", fullmatch=True),
    body=st.binary() | st.integers(0, 3 * 4096).map(bytes),
    address=short,
    stream=st.sampled_from(["", "feed", "cmc", "lms"]),
    file=st.just("") | short,
    file_no=st.integers(0, 2**62),
    line=st.integers(0, 2**40),
    timestamp=st.integers(0, 2**32 - 1),
    traceparent=st.just("") | short,
    code=st.just("") | short,
    reason=words,
    queue=st.just("") | short,
    replay=st.integers(0, 1000),
    told=st.just("") | short,
)


MIN_FRAME_MAX = 4096
"""The smallest maximum frame size that a broker may negotiate."""

CHANNEL = 7


def frames_of(message: Message, *, mandatory: bool = False, frame_max: int = MIN_FRAME_MAX) -> list[Any]:
    """Return the frames of a message as the client library's own decoder reads them."""
    sent = FrameEncoder(CHANNEL, frame_max, lambda *_: mandatory).encode(message)
    frames = []
    while sent:
        size, channel, decoded = frame.unmarshal(sent)
        assert channel == CHANNEL
        assert size <= (frame_max or 131_072)
        frames.append(decoded)
        sent = sent[size:]
    return frames


def properties_of(message: Message) -> Basic.Properties:
    properties = frames_of(message)[1].properties
    assert isinstance(properties, Basic.Properties)
    return properties


def over_the_wire(message: Message) -> Message:
    """Write a message as a publisher does and read it as a consumer does."""
    method, content, *parts = frames_of(message)
    body = b"".join(part.value for part in parts)
    assert len(body) == content.body_size
    return from_delivery(method.exchange, method.routing_key, content.properties, body)


def delivered(exchange: str, routing_key: str, properties: Basic.Properties, body: bytes = b"{}") -> Message:
    """Read what a broker delivers with these properties, from the payloads of its frames."""
    method = frame.marshal(Basic.Deliver("tag", 1, False, exchange, routing_key), CHANNEL)[7:-1]
    return from_frames(method, ContentHeader(body_size=len(body), properties=properties).marshal(), body)


DELIVERED = frame.marshal(Basic.Deliver("tag", 1, False, RECORDS, "person.upsert"), CHANNEL)[7:-1]


def record(**fields: Any) -> Message:
    values: dict[str, Any] = {"exchange": RECORDS, "type": "person.upsert", "message_id": "m", "vpd": "999"}
    return Message(**(values | {"body": b"{}"} | fields))


def headers(**fields: Any) -> Basic.Properties:
    return Basic.Properties(headers=fields)


@given(messages)
def test_message_round_trips_over_the_wire(message: Message) -> None:
    assert over_the_wire(message) == message


@given(messages)
def test_our_decoder_agrees_with_the_library_on_our_messages(message: Message) -> None:
    method, content, *parts = frames_of(message)
    body = b"".join(part.value for part in parts)
    decoded = delivered(method.exchange, method.routing_key, content.properties, body)
    assert decoded == from_delivery(method.exchange, method.routing_key, content.properties, body) == message


names = st.sampled_from(["vpd", "stream", "code", "line", "file_no", "replay", "x-first-death-queue", "other"])
values = st.one_of(
    st.none(), st.booleans(), st.integers(-(2**63), 2**63 - 1), st.floats(width=32), words,
    st.lists(st.integers(0, 9), max_size=2), st.dictionaries(short, words, max_size=2),
)  # fmt: skip


seconds = st.integers(0, 2**33).map(lambda after: datetime.fromtimestamp(after, UTC))
OUR_PROPERTIES = {"content_type": "application/json", "delivery_mode": 2, "timestamp": datetime(2026, 3, 3, tzinfo=UTC)}
"""The properties that all our messages have."""


@example({"vpd": 2**40, "line": 2**40, "x-delivery-count": 2**40}, OUR_PROPERTIES)
@example({"x-first-death-queue": "people.records", "vpd": "999"}, OUR_PROPERTIES)
@example({"x-first-death-queue": 2**40}, OUR_PROPERTIES)
@example({"line": "seven"}, OUR_PROPERTIES)
@example(
    {"vpd": "999"}, OUR_PROPERTIES | {"content_encoding": "utf-8", "priority": 1, "message_id": "m", "app_id": "a"}
)
@example({"vpd": "999"}, OUR_PROPERTIES | {"reply_to": "r", "expiration": "9"})
@example({"vpd": "999"}, OUR_PROPERTIES | {"timestamp": datetime(2110, 1, 1, tzinfo=UTC)})
@given(
    st.dictionaries(names, values, max_size=5),
    st.fixed_dictionaries(
        {},
        optional={
            "content_type": short, "content_encoding": short, "delivery_mode": st.integers(1, 2), "app_id": short,
            "priority": st.integers(0, 9), "correlation_id": short, "reply_to": short, "expiration": short,
            "message_id": short, "message_type": short, "timestamp": seconds,
        },
    ) | st.fixed_dictionaries(
        {"content_type": short, "delivery_mode": st.integers(1, 2), "timestamp": seconds},
        optional={"correlation_id": short, "message_id": short, "message_type": short},
    ),
)  # fmt: skip
def test_our_decoder_agrees_with_the_library_on_foreign_messages(said: dict[str, Any], others: dict[str, Any]) -> None:
    content = ContentHeader(properties=Basic.Properties(headers=said, **others)).marshal()
    decoded = ContentHeader()
    decoded.unmarshal(content)
    expected = from_delivery(RECORDS, "person.upsert", decoded.properties, b"")
    assert from_frames(DELIVERED, content, b"") == expected


def test_unreadable_properties_give_a_message_with_empty_identity() -> None:
    content = ContentHeader(properties=headers(vpd="999", line=7)).marshal()[:20]
    decoded = from_frames(DELIVERED, content, b"hello")
    assert (decoded.vpd, decoded.line, decoded.type, decoded.body) == ("", 0, "person.upsert", b"hello")


def test_properties_that_end_too_soon_read_as_the_librarys_decoder_reads_them() -> None:
    properties = properties_of(record(file="a.DAT", file_no=7, line=2**40, timestamp=1_772_496_000))
    content = ContentHeader(properties=properties).marshal()
    for cut in range(len(content)):
        decoded = ContentHeader()
        try:
            decoded.unmarshal(content[:cut])
        except (IndexError, ValueError, struct.error):
            decoded = ContentHeader()
        expected = from_delivery(RECORDS, "person.upsert", decoded.properties, b"")
        assert from_frames(DELIVERED, content[:cut], b"") == expected


def test_a_message_without_an_address_comes_back_addressed_by_its_type() -> None:
    assert over_the_wire(record()).routing_key == "person.upsert"


def test_messages_survive_a_restart_of_the_broker() -> None:
    assert properties_of(record()).delivery_mode == 2


def test_body_is_declared_as_json_and_appears_in_no_header() -> None:
    properties = properties_of(record(body=b'{"last_name":"Canary"}'))
    assert properties.content_type == "application/json"
    assert "Canary" not in str(vars(properties)) + str(properties.headers)


def test_an_event_carries_the_attributes_of_a_cloud_event() -> None:
    event = record(exchange=EVENTS, type="people.EmployeeHired", timestamp=1_772_496_000, traceparent="00-a-b-01")
    event_headers = properties_of(event).headers or {}
    assert {name: value for name, value in event_headers.items() if name.startswith("cloudEvents:")} == {
        "cloudEvents:specversion": "1.0",
        "cloudEvents:id": "m",
        "cloudEvents:source": "/esrbridge/999/people",
        "cloudEvents:type": "people.EmployeeHired",
        "cloudEvents:time": "2026-03-03T00:00:00Z",
        "cloudEvents:traceparent": "00-a-b-01",
    }


def test_a_record_is_no_cloud_event() -> None:
    assert not [name for name in properties_of(record()).headers or {} if name.startswith("cloudEvents:")]


def test_foreign_message_has_an_empty_identity() -> None:
    decoded = from_delivery(RECORDS, "person.upsert", Basic.Properties(), b"hello")
    assert (decoded.vpd, decoded.message_id, decoded.file, decoded.file_no, decoded.line, decoded.timestamp) == (
        "",
        "",
        "",
        0,
        0,
        0,
    )
    assert decoded.type == "person.upsert"


@pytest.mark.parametrize("nonsense", ["7", 1.5, None, [1], {"a": 1}])
def test_non_integer_header_is_read_as_zero(nonsense: Any) -> None:
    decoded = from_delivery(RECORDS, "person.upsert", headers(file_no=nonsense, line=nonsense, vpd="999"), b"")
    assert (decoded.file_no, decoded.line) == (0, 0)


def test_message_dead_lettered_by_the_broker_gets_a_code_and_reason() -> None:
    died = headers(vpd="999", **{"x-first-death-queue": "people.records", "x-first-death-reason": "delivery_limit"})
    decoded = from_delivery("bridge.dead", "people.records.dead", died, b"{}")
    assert (decoded.queue, decoded.code) == ("people.records", "BROKER_DELIVERY_LIMIT")
    assert "consumer stopped" in decoded.reason


def test_other_broker_reasons_are_passed_through() -> None:
    died = headers(**{"x-first-death-queue": "people.records", "x-first-death-reason": "maxlen"})
    decoded = from_delivery("bridge.dead", "people.records.dead", died, b"{}")
    assert (decoded.code, decoded.reason.endswith("maxlen")) == ("BROKER_MAXLEN", True)


def test_our_dead_letter_headers_override_those_of_the_broker() -> None:
    died = headers(code="R101", reason="mandatory", queue="people.records", **{"x-first-death-queue": "elsewhere"})
    decoded = from_delivery("bridge.dead", "people.records.dead", died, b"{}")
    assert (decoded.code, decoded.reason, decoded.queue) == ("R101", "mandatory", "people.records")


def test_the_time_of_a_message_is_kept_when_it_is_published_again() -> None:
    properties = properties_of(record(timestamp=1_772_496_000))
    assert properties.timestamp == datetime(2026, 3, 3, tzinfo=UTC)
    assert over_the_wire(over_the_wire(record(timestamp=1_772_496_000))).timestamp == 1_772_496_000


# --- the frames themselves --------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", Message.__struct_fields__)
@pytest.mark.parametrize("exchange", [EVENTS, RECORDS])
def test_messages_that_differ_in_one_thing_only_are_not_mixed_up(name: str, exchange: str) -> None:
    original = record(exchange=exchange, type="a", address="b", stream="c", file="d", code="e", reason="f", queue="g")
    value = getattr(original, name)
    changed = msgspec.structs.replace(original, **{name: value + 1 if isinstance(value, int) else value + value[:1]})
    encoder = FrameEncoder(CHANNEL, MIN_FRAME_MAX, lambda *_: False)
    assert encoder.encode(original) == FrameEncoder(CHANNEL, MIN_FRAME_MAX, lambda *_: False).encode(original)
    assert encoder.encode(changed) == FrameEncoder(CHANNEL, MIN_FRAME_MAX, lambda *_: False).encode(changed)


def test_encoding_is_correct_when_the_cache_overflows() -> None:
    encoder = FrameEncoder(CHANNEL, MIN_FRAME_MAX, lambda *_: False)
    batch = [record(type=f"person.{number}", file_no=number) for number in range(MAX_CACHED_ENCODINGS + 10)] * 2
    assert [encoder.encode(message) for message in batch] == [
        FrameEncoder(CHANNEL, MIN_FRAME_MAX, lambda *_: False).encode(message) for message in batch
    ]


@pytest.mark.parametrize(
    "size", [0, 1, MIN_FRAME_MAX - 9, MIN_FRAME_MAX - 8, MIN_FRAME_MAX - 7, 3 * MIN_FRAME_MAX, 1_000_000]
)
def test_a_body_of_any_size_fits_the_frames_the_broker_allows(size: int) -> None:
    message = record(body=bytes(range(256)) * (size // 256) + bytes(size % 256))
    assert over_the_wire(message).body == message.body


def test_a_broker_that_sets_no_limit_gets_frames_of_the_usual_size() -> None:
    _, _, *parts = frames_of(record(body=bytes(200_000)), frame_max=0)
    assert [len(part.value) for part in parts] == [131_064, 68_936]


@pytest.mark.parametrize("mandatory", [True, False])
def test_mandatory_flag_is_encoded(mandatory: bool) -> None:
    method = frames_of(record(address="people.records"), mandatory=mandatory)[0]
    assert isinstance(method, Basic.Publish)
    assert (method.exchange, method.routing_key) == (RECORDS, "people.records")
    assert (method.mandatory, method.immediate) == (mandatory, False)


def test_garbled_file_name_too_long_for_amqp_is_truncated() -> None:
    message = over_the_wire(record(file="x" + "\ufffd" * 255))
    assert message.file == "x" + "\ufffd" * 84
    assert message.message_id == "m"


def test_text_that_looks_like_the_start_of_a_header_is_read_as_text() -> None:
    properties = properties_of(record(reason="a\x0btraceparentSb", traceparent="00-1", timestamp=1))
    decoded = delivered(RECORDS, "person.upsert", properties)
    assert (decoded.reason, decoded.traceparent) == ("a\x0btraceparentSb", "00-1")
