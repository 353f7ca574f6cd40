"""Runs the whole story on one profile."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Literal

from esrbridge.rehearsal.completions import CompletionStory
from esrbridge.rehearsal.feed import FeedStory
from esrbridge.rehearsal.sample_files import NoSampleError, RehearsalError, SampleExchange, SampleFile
from services.ingest.to_esr.confirmation_writer import FileSummary
from services.ingest.to_esr.details import build_details
from shared.accounting import Fate
from shared.errors import FileRefusedError, RecordError
from shared.esr import Kind, Profile, read_records
from shared.esr.translation.receipts import Receipt


@dataclass(frozen=True, slots=True)
class StepResult:
    """What became of one step."""

    step: str
    status: Literal["passed", "failed", "not_rehearsed"]
    text: str


@dataclass(frozen=True, slots=True)
class Rehearsal:
    """The steps that were tried, and their files."""

    steps: list[StepResult]
    files: list[SampleFile]


def rehearse(profile: Profile, vpd: str) -> Rehearsal:
    """Rehearse every step that a profile without gaps has files for. A step is left out if one that it needs fails."""
    exchange, results = SampleExchange(profile, vpd), list[StepResult]()

    def run(step: str, action: Callable[[], str]) -> bool:
        results.append(_run_step(step, action))
        return results[-1].status == "passed"

    feed = FeedStory(exchange)
    if not run("hire", feed.hire):
        return Rehearsal(results, exchange.files)
    if profile.completion_kind:
        completions = CompletionStory(exchange, feed, profile.completion_kind)
        if run("completion", completions.complete):
            run("correction", completions.correct)
            run("withdrawal", completions.withdraw)
            run("rejection", completions.reject)
    run("leaver", feed.leave)
    for kind in exchange.list_kinds("receipts"):
        run("receipt", partial(_send_receipts, exchange, kind))
    for kind in exchange.list_kinds("request")[:1]:
        run("request", partial(_send_request, exchange, kind))
    return Rehearsal(results, exchange.files)


def _run_step(step: str, action: Callable[[], str]) -> StepResult:
    try:
        return StepResult(step, "passed", action())
    except NoSampleError as error:
        return StepResult(step, "not_rehearsed", str(error))
    except RehearsalError as error:
        return StepResult(step, "failed", str(error))
    except (RecordError, FileRefusedError) as error:
        return StepResult(step, "failed", error.sentence)


def _send_receipts(exchange: SampleExchange, kind: Kind) -> str:
    feed_files = [file for file in exchange.files if file.kind.is_feed]
    _send_receipt(exchange, kind, feed_files[0], Fate.APPLIED)
    _send_receipt(exchange, kind, feed_files[-1], Fate.PARKED_PERSON_UNKNOWN)
    return "ESR is told whether its files were loaded"


def _send_receipt(exchange: SampleExchange, kind: Kind, file: SampleFile, outcome: Fate) -> None:
    profile = exchange.profile.for_kind(kind.code)
    lines = list(read_records(file.content, profile, name=file.name))
    failed = 0 if outcome is Fate.APPLIED else len(lines)
    summary = FileSummary("PARTIAL" if failed else "SUCCESS", len(lines), failed=failed)
    receipt = Receipt(profile, kind, summary.list_facts(profile, file.name))
    results = build_details(profile, lines, lambda _: outcome, {}, profile.control.confirm_detail[kind.code])
    details = [facts for _, facts in results]
    for fault in receipt.list_faults(details):
        raise RehearsalError(f"it cannot be written: {fault.text}")
    exchange.send(kind, receipt.list_lines(details), receipt.envelope)


def _send_request(exchange: SampleExchange, kind: Kind) -> str:
    exchange.send(kind, [])
    return "a full file can be requested"
