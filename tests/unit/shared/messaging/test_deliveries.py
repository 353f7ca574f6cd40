"""Deliveries are extracted from the byte stream however it is split; the library gets all other frames."""

import asyncio
from collections.abc import Iterator, Sequence

import pytest
from aiormq.connection import FrameReceiver
from aiormq.exceptions import AMQPConnectionError
from hypothesis import given
from hypothesis import strategies as st
from pamqp import body, commands, frame, header, heartbeat

from shared.messaging import deliveries
from shared.messaging.deliveries import HEARTBEAT, Delivery, DeliveryReader

OURS, THEIRS = 3, 4
"""Two channels; only deliveries on the first are intercepted."""

SentMessage = tuple[int, int, bytes]
"""A message on a channel: channel, tag, body."""


def message(channel: int, tag: int, content: bytes, frame_size: int = 10) -> list[bytes]:
    """Return the frames of a delivery, as a broker sends them."""
    properties = commands.Basic.Properties(headers={"vpd": "999"}, message_type="person.upsert")
    return [
        frame.marshal(commands.Basic.Deliver("tag", tag, False, "esr.records", "people.records"), channel),
        frame.marshal(header.ContentHeader(body_size=len(content), properties=properties), channel),
        *(
            frame.marshal(body.ContentBody(content[at : at + frame_size]), channel)
            for at in range(0, len(content), frame_size)
        ),
    ]


def stream_of(chunks: Sequence[bytes]) -> asyncio.StreamReader:
    stream = asyncio.StreamReader()
    for chunk in chunks:
        stream.feed_data(chunk)
    stream.feed_eof()
    return stream


class ChunkedStream:
    """A stream that returns one chunk per read."""

    def __init__(self, chunks: Sequence[bytes]) -> None:
        self.chunks = [chunk for chunk in chunks if chunk]

    def at_eof(self) -> bool:
        return not self.chunks

    async def read(self, most: int = -1) -> bytes:
        if most < 0:
            rest, self.chunks = b"".join(self.chunks), []
            return rest
        return self.chunks.pop(0) if self.chunks else b""


def reader_of(chunks: Sequence[bytes], delivered: list[Delivery]) -> DeliveryReader:
    return DeliveryReader(ChunkedStream(chunks), {OURS: delivered.append})  # type: ignore[arg-type]


async def read_with_library(reader: DeliveryReader) -> list[tuple[int, str]]:
    """Read to the end as the client library does; return each frame's channel and name."""
    receiver = FrameReceiver(reader)  # type: ignore[arg-type]
    frames: list[tuple[int, str]] = []
    while True:
        try:
            _, channel, received = await receiver.get_frame()
        except (AMQPConnectionError, StopAsyncIteration):
            return frames
        frames.append((channel, received.name))


def split_at(data: bytes, cuts: Sequence[int]) -> Iterator[bytes]:
    offsets = sorted({cut % (len(data) + 1) for cut in cuts})
    for start, end in zip([0, *offsets], [*offsets, len(data)], strict=True):
        yield data[start:end]


sent_messages = st.lists(
    st.tuples(st.sampled_from([OURS, THEIRS]), st.integers(1, 2**60), st.binary(max_size=40)), max_size=8
)


@given(sent_messages, st.lists(st.integers(0, 10_000), max_size=30))
async def test_deliveries_survive_any_split_and_the_library_gets_the_rest(
    messages: list[SentMessage], cuts: list[int]
) -> None:
    everything = b"".join(
        b"".join(message(*sent)) + frame.marshal(commands.Basic.Ack(sent[1] % 99, True), sent[0]) for sent in messages
    )
    delivered: list[Delivery] = []
    others = await read_with_library(reader_of(list(split_at(everything, cuts)), delivered))
    assert [(delivery.tag, delivery.body) for delivery in delivered] == [
        (tag, text) for channel, tag, text in messages if channel == OURS
    ]
    assert [channel for channel, name in others if name == "Basic.Ack"] == [sent[0] for sent in messages]
    assert [channel for channel, name in others if name == "Basic.Deliver"] == [
        sent[0] for sent in messages if sent[0] == THEIRS
    ]
    content_frames = [
        name for channel, _, text in messages if channel == THEIRS
        for name in ["ContentHeader", *["ContentBody"] * -(-len(text) // 10)]
    ]  # fmt: skip
    assert [name for _, name in others if name.startswith("Content")] == content_frames


async def test_frames_of_two_channels_that_alternate_are_kept_apart() -> None:
    delivered: list[Delivery] = []
    reader = DeliveryReader(
        ChunkedStream(
            [b"".join(b"".join(pair) for pair in zip(message(1, 7, b"one"), message(2, 8, b"two"), strict=True))]
        ),  # type: ignore[arg-type]
        {1: delivered.append, 2: delivered.append},
    )
    assert await read_with_library(reader) == []
    assert [(delivery.tag, delivery.body) for delivery in delivered] == [(7, b"one"), (8, b"two")]


async def test_unregistered_channel_goes_back_to_the_library() -> None:
    delivered: list[Delivery] = []
    handlers = {OURS: delivered.append}
    reader = DeliveryReader(
        ChunkedStream([b"".join(message(OURS, 1, b"x")), b"".join(message(OURS, 2, b"y"))]), handlers
    )  # type: ignore[arg-type]
    with pytest.raises(asyncio.IncompleteReadError):
        await reader.readexactly(1_000)
    assert [delivery.tag for delivery in delivered] == [1, 2]
    handlers.clear()
    reader = DeliveryReader(ChunkedStream(message(OURS, 3, b"z")), handlers)  # type: ignore[arg-type]
    assert [name for _, name in await read_with_library(reader)] == ["Basic.Deliver", "ContentHeader", "ContentBody"]


async def test_library_gets_heartbeats_while_only_deliveries_arrive(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    clock = iter(range(0, 1_000, 2))
    monkeypatch.setattr(deliveries, "monotonic", lambda: next(clock))
    chunks = [b"".join(message(OURS, tag, b"body")) for tag in range(1, 6)]
    frames = await read_with_library(reader_of(chunks, []))
    assert frames == [(0, heartbeat.Heartbeat.name)] * 5
    assert frame.marshal(heartbeat.Heartbeat(), 0) == HEARTBEAT


async def test_a_frame_without_its_end_is_left_to_the_library_which_refuses_it() -> None:
    broken = message(OURS, 1, b"x")[0][:-1] + b"\x00"
    delivered: list[Delivery] = []
    reader = reader_of([broken], delivered)
    assert await reader.readexactly(len(broken)) == broken
    assert delivered == []


async def test_non_amqp_bytes_reach_the_library_unchanged() -> None:
    for response in (b"AMQP\x00\x00\x09\x01", b"HTTP/1.1 400 Bad Request\r\n\r\n"):
        assert await reader_of([response[:8], response[8:]], []).readexactly(8) == response[:8]
        reader = reader_of([response], [])
        assert await reader.readexactly(1) + await reader.read() == response
        assert reader.at_eof()


async def test_eof_in_the_middle_of_a_frame_raises() -> None:
    reader = DeliveryReader(stream_of([message(THEIRS, 1, b"x")[0][:9]]), {})
    with pytest.raises(asyncio.IncompleteReadError):
        await reader.readexactly(7)
