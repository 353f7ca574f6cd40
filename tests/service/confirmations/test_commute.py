"""Any order, duplication and batching of messages across two replicas gives the same result and consistent counts."""

import asyncio
import random
from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from shared import events
from shared.esr.abilities import AnswerDetail
from shared.events import NAMES
from shared.messaging.message import Message
from tests.service.confirmations.rig import (
    OTHER,
    SENT,
    ConfirmationsRig,
    completion_sent,
    confirmation_line,
    file_completed,
    file_header,
    running_rigs,
)

EXAMPLES = max(10, settings.default.max_examples // 10)  # type: ignore[union-attr]

details = st.sampled_from(["every_record", "exceptions_only", "file_only"])
statuses = st.sampled_from(["SUCCESS", "SUCCESS", "PARTIAL", "FAIL", "DUPLICATE"])
references = st.sampled_from(["R1", "R2", "R3", "R9", ""])
answers: st.SearchStrategy[dict[str, Any]] = st.builds(
    dict,
    reference=references,
    position=st.integers(1, 4),
    status=st.sampled_from(["SUCCESS", "FAIL"]),
    message_code=st.sampled_from(["", "B204", "B208"]),
    confirmed_record_type=st.sampled_from(["TCA", "TCA", "TCD"]),
    person_id=st.sampled_from(["", "7", "7", "8"]),
)
heads: st.SearchStrategy[dict[str, Any]] = st.builds(
    dict,
    file=st.sampled_from([SENT, OTHER, "CS_991_CST_CMP_20260309_00000009.DAT"]),
    status=statuses,
    records_success=st.sampled_from(["0", "1"]),
    records_failed=st.sampled_from(["0", "1"]),
)
confirmations = st.lists(
    st.tuples(heads, st.lists(answers, max_size=4), st.none() | st.tuples(heads, st.lists(answers, max_size=2))),
    min_size=1,
    max_size=3,
)


def build_files(file_specs: Sequence[Any]) -> list[list[Message]]:
    """Build the messages of each confirmation file, with its FileCompleted last."""
    files = []
    for number, (first, first_lines, repeat) in enumerate(file_specs, start=1):
        messages = [file_header(2, number, **first)]
        messages += [
            confirmation_line(line=line, number=number, **columns) for line, columns in enumerate(first_lines, start=3)
        ]
        if repeat is not None:
            line = len(messages) + 2
            messages.append(file_header(line, number, **repeat[0]))
            messages += [
                confirmation_line(line=line + 1 + offset, number=number, **columns)
                for offset, columns in enumerate(repeat[1])
            ]
        files.append([*messages, file_completed(number, len(messages))])
    return files


SENT_EVENTS = [
    completion_sent("R1", 1),
    completion_sent("R2", 2),
    completion_sent("R3", 3, change="withdrawal"),
    completion_sent("R1", 1, file=OTHER, change="resend"),
    completion_sent("R4", 2, file=OTHER, change="correction", replaces="R2"),
]


def shuffled(files: Sequence[Sequence[Message]], rng: random.Random) -> list[Message]:
    """Shuffle all messages and duplicate some.

    FileCompleted stays after its file's lines, because ingest waits for every line's outcome.
    """
    messages = [*SENT_EVENTS, *(message for file in files for message in file)]
    messages += rng.sample(messages, len(messages) // 3)
    rng.shuffle(messages)
    for file in files:
        *lines, last = file
        messages = [candidate for candidate in messages if candidate != last]
        after = max(index for index, candidate in enumerate(messages) if candidate in lines)
        messages.insert(rng.randint(after + 1, len(messages)), last)
    return messages


async def run_scenario(
    database: str,
    passwords: Mapping[str, str],
    detail: AnswerDetail,
    messages: Sequence[Message],
    rng: random.Random | None,
) -> dict[str, Any]:
    async with running_rigs(database, passwords, detail=detail, replicas=2) as rigs:
        first = rigs[0]
        if rng is None:
            await first.deliver(*messages)
        else:
            await _in_batches(rigs, list(messages), rng)
        first.clock.set(datetime.fromisoformat("2026-04-01T12:00"))
        await first.run_monitor()
        await first.assert_counts_add_up()
        return await final_state(first)


async def _in_batches(rigs: Sequence[ConfirmationsRig], messages: list[Message], rng: random.Random) -> None:
    while messages:
        sizes = [rng.randint(1, 5) for _ in rigs]
        chunk = _before_file_completed(messages[: sum(sizes)])
        batches = [chunk[: sizes[0]], chunk[sizes[0] :]]
        del messages[: len(chunk)]
        await asyncio.gather(*(rig.deliver_batch(batch) for rig, batch in zip(rigs, batches, strict=True)))
        if rng.random() < 0.3:
            rigs[0].clock.set(rigs[0].clock.now() + timedelta(hours=rng.randint(-6, 30)))
            await asyncio.gather(*(rig.run_monitor() for rig in rigs))
        await rigs[0].assert_counts_add_up()


def _before_file_completed(messages: Sequence[Message]) -> Sequence[Message]:
    """Cut the batch before a FileCompleted, since the file's last lines may still be in flight."""
    ends = (
        index for index, candidate in enumerate(messages) if index and candidate.type == NAMES[events.FileCompleted]
    )
    return messages[: next(ends, len(messages))]


async def final_state(rig: ConfirmationsRig) -> dict[str, Any]:
    """Return the items, each one's last event and the anomalies. Assert that no overdue item was reported twice."""
    last: dict[tuple[str, int], Any] = {}
    for event in sorted((e for e in rig.published if isinstance(e, events.CompletionAnswer)), key=lambda e: e.revision):
        last[event.sent_file, event.position] = (type(event).__name__, event.code, event.warning)
    overdue = Counter((e.sent_file, e.position) for e in rig.published if isinstance(e, events.ConfirmationOverdue))
    unmatched = Counter(
        (e.cause.file, e.line, e.reason) for e in rig.published if isinstance(e, events.ConfirmationUnmatched)
    )
    answered = Counter(
        (e.cause.file, e.sent_file) for e in rig.published if isinstance(e, events.CompletionFileAnswered)
    )
    items = await rig.rows(
        "SELECT sent_file, position, reference, state, code, warning, own, answer_file, answer_line "
        "FROM confirmations.items ORDER BY 1, 2"
    )
    assert set(overdue.values()) | set(unmatched.values()) <= {1}
    assert {(file, position) for file, position, _, state, *_ in items if state == "open"} <= set(overdue)
    resolved_states = {((row[3], row[4], row[5]) if row[3] != "open" else None) for row in items}
    assert {("confirmed" if name == "CompletionConfirmed" else "rejected", *rest) for name, *rest in last.values()} == (
        resolved_states - {None}
    )
    return {"items": items, "last": last, "odd": await rig.anomalies(), "answered": answered}


@given(details, confirmations, st.integers(0, 2**32))
@settings(max_examples=EXAMPLES)
def test_result_does_not_depend_on_order_or_duplicates(
    shared_database: str, passwords: Mapping[str, str], detail: AnswerDetail, said: Sequence[Any], seed: int
) -> None:
    files, rng = build_files(said), random.Random(seed)
    in_order = [*SENT_EVENTS, *(message for file in files for message in file)]

    async def both() -> tuple[dict[str, Any], dict[str, Any]]:
        expected = await run_scenario(shared_database, passwords, detail, in_order, None)
        return await run_scenario(shared_database, passwords, detail, shuffled(files, rng), rng), expected

    actual, expected = asyncio.run(both())
    assert actual == expected
