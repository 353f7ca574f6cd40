"""The completions ledger: each completion's history and status, totals by file and night, and rejections."""

from collections.abc import AsyncIterator, Mapping
from datetime import date, datetime
from typing import Any

import pytest

from services.confirmations import stats, store
from services.confirmations.ledger.completions import load_ledger
from shared import events
from tests.service.confirmations.rig import (
    OTHER,
    SENT,
    VPD,
    ConfirmationsRig,
    cmc,
    completion_sent,
    confirmation_line,
    event_message,
    file_completed,
    file_header,
    rejection_line,
    running_rigs,
)
from tests.support.trust_settings import build_trust_config

NO_CAUSE = events.Cause("", "", 0)
LATER = "2026-03-04T18:00:00+00:00"


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConfirmationsRig]:
    async with running_rigs(module_database, passwords) as (new_rig,):
        yield new_rig


def completed(key: str = "K-R1", revision: int = 1, person: str = "7", **overrides: Any) -> Any:
    defaults = {"certification": "FIRE", "competence_id": "100", "competence_name": "NHS|CSTF|Fire|",
             "achieved_on": "2026-03-01", "expires_on": "2028-03-01", "reason": "the LMS says so"}  # fmt: skip
    cause = events.Cause("lms", "done.csv", 4)
    return event_message(
        events.CertificationCompleted(
            vpd=VPD, cause=cause, person_id=person, key=key, revision=revision, **(defaults | overrides)
        )
    )


def withheld(code: str = "LEFT", revision: int = 1) -> Any:
    return event_message(
        events.CompletionWithheld(vpd=VPD, cause=NO_CAUSE, person_id="7", key="K-R1", revision=revision, code=code)
    )


def withdrawn(revision: int = 2) -> Any:
    return event_message(
        events.CertificationWithdrawn(
            vpd=VPD, cause=NO_CAUSE, person_id="7", key="K-R1", revision=revision, reason="reset"
        )
    )


async def ledger_page(rig: ConfirmationsRig, after: str = "", limit: int = 50, **filters: str) -> dict[str, Any]:
    trust = build_trust_config({"vpd": VPD})
    values = {name: [value] for name, value in filters.items()}
    result: dict[str, Any] = await rig.read(
        lambda connection: load_ledger(connection, VPD, values, trust, after, limit)
    )
    return result.to_json()


async def only_completion(rig: ConfirmationsRig, **filters: Any) -> dict[str, Any]:
    (completion,) = (await ledger_page(rig, **filters))["completions"]
    return dict(completion)


async def test_ledger_shows_the_lms_record_confirmation_and_differences(rig: ConfirmationsRig) -> None:
    missing = events.AchievementMissing(
        vpd=VPD, cause=events.Cause("feed", "CSF.DAT", 9), person_id="7", key="K-R1", reference="R1",
        competence_id="100", achieved_on="2026-03-01", difference="missing", held="nothing",
    )  # fmt: skip
    await rig.deliver(
        completed(),
        completion_sent("R1"),
        file_header(),
        confirmation_line(message_type="WARNING", message_code="B208", esr_record_id="12"),
        event_message(missing),
    )
    completion = await only_completion(rig, person_id="7")
    assert (completion["person_id"], completion["key"]) == ("7", "K-R1")
    assert completion["completed"] == {
        "stream": "lms", "file": "done.csv", "certification": "FIRE", "competence_id": "100",
        "competence_name": "NHS|CSTF|Fire|", "achieved_on": "2026-03-01", "expires_on": "2028-03-01",
        "reason": "the LMS says so", "revision": 1,
    }  # fmt: skip
    (item,) = completion["items"]
    assert (item["sent"]["sent_file"], item["sent"]["position"], item["sent"]["change"]) == (SENT, 1, "new")
    assert (item["due_at"], item["state"], item["esr_record_id"]) == ("2026-03-04T10:00:00+00:00", "confirmed", "12")
    assert item["answer"] == {"file": cmc(1), "line": 3}
    assert [(entry["file"], entry["line"], entry["code"], entry["level"]) for entry in item["answers"]] == [
        (cmc(1), 3, "B208", "WARNING")
    ]
    assert completion["differences"] == [
        {"file": "CSF.DAT", "reference": "R1", "difference": "missing", "held": "nothing"}
    ]


async def test_older_revision_never_overwrites_a_newer_one(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completed(revision=3, achieved_on="2026-03-03"), completed(revision=2), withdrawn(2), withheld("A", 2)
    )
    await rig.deliver(withheld("B", 1))
    completion = await only_completion(rig, key="K-R1")
    assert (completion["completed"]["achieved_on"], completion["withdrawn"]) == ("2026-03-03", None)
    assert completion["withheld"] == {"code": "A"}


async def test_ledger_is_filtered_by_person_key_reference_and_file_and_paged(rig: ConfirmationsRig) -> None:
    await rig.deliver_batch(
        [completion_sent(f"R{number}", number, person_id=str(number % 3)) for number in range(1, 8)]
    )
    await rig.deliver(completed("K-never-sent", person="2"), completion_sent("R9", file=OTHER, person_id="9"))
    assert [entry["key"] for entry in (await ledger_page(rig, person_id="1"))["completions"]] == [
        "K-R1",
        "K-R4",
        "K-R7",
    ]
    assert (await only_completion(rig, reference="R5"))["person_id"] == "2"
    assert (await only_completion(rig, sent_file=OTHER))["key"] == "K-R9"
    assert (await only_completion(rig, key="K-never-sent"))["items"] == []
    keys: list[str] = []
    after = ""
    while True:
        result = await ledger_page(rig, after, limit=2)
        keys += [entry["key"] for entry in result["completions"]]
        after = result["next"]
        if not after:
            break
    assert keys == ["K-R3", "K-R6", "K-R1", "K-R4", "K-R7", "K-R2", "K-R5", "K-never-sent", "K-R9"]
    with pytest.raises(ValueError, match="page"):
        await ledger_page(rig, "odd")


async def test_file_and_night_totals_add_up_and_list_open_items(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent("R1"),
        completion_sent("R2", 2),
        completion_sent("R3", 3),
        completion_sent("R4", file=OTHER, sent_at=LATER),
    )
    await rig.deliver(
        file_header(status="PARTIAL"), confirmation_line(), rejection_line("R2", 4, position=2), file_completed()
    )
    rig.clock.set(datetime.fromisoformat("2026-03-04T10:00"))
    await rig.run_monitor()
    page = (await rig.read(lambda connection: store.list_sent_files(connection, VPD))).to_json()
    files, last = page["files"], page["next"]
    sums = ("file", "sent", "confirmed", "refused", "open", "overdue", "named")
    assert [tuple(entry[name] for name in sums) for entry in files] == [
        (OTHER, 1, 0, 0, 1, 0, ["R4"]),
        (SENT, 3, 1, 1, 1, 1, ["R3"]),
    ]
    assert (files[1]["answers"], last) == (
        [{"file": cmc(1), "line": 2, "status": "PARTIAL", "code": "", "text": ""}],
        "",
    )
    first = await rig.read(lambda connection: store.list_sent_files(connection, VPD, "", 1))
    rest = await rig.read(lambda connection: store.list_sent_files(connection, VPD, first.next, 1))
    assert [entry.file for entry in (*first.files, *rest.files)] == [OTHER, SENT]
    alone = await rig.read(lambda connection: store.list_sent_files(connection, VPD, only=SENT))
    assert [entry.file for entry in alone.files] == [SENT]
    nights = await rig.read(lambda connection: store.daily_totals(connection, VPD))
    assert [(str(entry.day), entry.files, entry.sent, entry.open, entry.named) for entry in nights] == [
        ("2026-03-04", 1, 1, 1, ["R4"]),
        ("2026-03-03", 1, 3, 1, ["R3"]),
    ]
    only_one = await rig.read(lambda connection: store.daily_totals(connection, VPD, until=date(2026, 3, 3)))
    assert [str(entry.day) for entry in only_one] == ["2026-03-03"]
    assert await rig.read(lambda connection: stats.count_by_state(connection, VPD)) == {
        "open": 2,
        "confirmed": 1,
        "rejected": 1,
    }


async def test_rejections_are_grouped_by_code_with_meaning_and_next_step(rig: ConfirmationsRig) -> None:
    await rig.deliver(
        completion_sent("R1"), completion_sent("R2", 2), completion_sent("R3", 3), file_header(status="PARTIAL")
    )
    await rig.deliver(
        rejection_line(), rejection_line("R2", 4, position=2), rejection_line("R3", 5, code="Z999", position=3)
    )
    await rig.deliver(completion_sent("R1", file=OTHER, change="resend", sent_at=LATER))
    first, second = await rig.read(lambda connection: store.summarise_refusals(connection, VPD, {"B201": ["R2"]}))
    assert (first.code, first.number, first.standing, str(first.oldest)) == ("B201", 2, 1, "2026-03-03")
    assert (first.meaning, first.remedy) == ("Person is not known to the receiver", "person")
    assert "resent" in first.next
    assert (second.code, second.remedy) == ("Z999", "operator")
    assert "does not recognise the code" in second.meaning
    assert await rig.read(lambda connection: stats.count_refused(connection, VPD)) == {"B201": 2, "Z999": 1}
