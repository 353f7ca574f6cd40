"""Summarises a run of reconciliation."""

from collections import Counter
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.drift import DifferenceCode, Run, RunResult
from services.outbound.store.reconciliation import run_store
from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count
from shared.common.json_types import Json


async def describe_latest(connection: AsyncConnection, vpd: str, needs_attention: int) -> Json | None:
    """Return the latest result, for a caller that has already counted the entries that need attention."""
    latest = await run_store.get_latest(connection, vpd)
    return describe_run(latest, needs_attention) if latest else None


def format_summary(result: RunResult, needs_attention: int) -> str:
    """Return a result as one line, such as ``2 accounts and 9 training records checked; 1 repaired``."""
    parts = {"account": result.accounts, "training record": result.training}
    checked = [format_count(number, noun) for noun, number in parts.items() if number is not None]
    unverified = [f"{noun}s" for noun, number in parts.items() if number is None]
    clauses = [f"{' and '.join(checked)} checked"] if checked else []
    clauses += [f"{' and '.join(unverified)} not verified"] if unverified else []
    clauses += [f"{result.states.get('repaired', 0):,} repaired"] if checked else []
    clauses += [f"{result.states[state]:,} {words}" for state, words in _STATE_WORDS.items() if state in result.states]
    clauses.append(format_count(needs_attention, "needs attention", "need attention"))
    return "; ".join(clauses)


def describe_run(run: Run, needs_attention: int) -> Json:
    """Return a ``ReconciliationRun`` as JSON. A folder's status prints it too, and the model is slow to import."""
    result = run.result
    has_result = run.state in ("repairing", "done")
    return {
        "number": run.number,
        "dry_run": run.is_dry_run,
        "state": run.state,
        "requested_at": run.requested_at.isoformat(),
        "finished_at": run.finished_at and run.finished_at.isoformat(),
        "error": run.code,
        "summary": format_summary(result, needs_attention) if has_result else "the LMS has not been read completely",
        "accounts": _describe_part(result.accounts, result.accounts_reason),
        "training": _describe_part(result.training, result.training_reason),
        "repaired": result.states.get("repaired", 0),
        "queued": result.states.get("queued", 0),
        "to_repair": result.states.get("found", 0),
        "held": result.states.get("held", 0),
        "to_check_again": result.states.get("watched", 0),
        "needs_attention": needs_attention,
        "limit": result.limit,
        "repairs": result.codes,
        "repairs_text": _describe_repairs(run),
    }


def _describe_repairs(run: Run) -> str:
    """Return the words in which the console, the morning summary and the status say what was repaired."""
    codes, states = run.result.codes, run.result.states
    if run.is_dry_run or not codes:
        return ""
    day = format_day((run.finished_at or run.requested_at).astimezone(LONDON).date())
    results = [f"{states.get('repaired', 0):,} repaired"]
    results += [f"{states[state]:,} {_STATE_WORDS[state]}" for state in _UNREPAIRED_STATES if state in states]
    meanings = {code.value: code.meaning for code in DifferenceCode}
    kinds = [f"{meanings.get(code, code)} ({number:,})" for code, number in Counter(codes).most_common()]
    differences = format_count(sum(codes.values()), "difference")
    sentences = f"The check of the LMS on {day} found {differences}: {', '.join(results)}. Found: {'; '.join(kinds)}."
    undecided = sum(states.get(state, 0) for state in ("conflict", "returned", "refused"))
    if undecided:
        sentences += f" {format_count(undecided, 'other was', 'others were')} not repaired, and may need a decision."
    return sentences


def _describe_part(checked: int | None, reason: str) -> Json:
    return {"verified": checked is not None, "checked": checked or 0, "reason": reason}


_UNREPAIRED_STATES: Final = ("found", "held", "rejected", "queued")

_STATE_WORDS: Final = {
    "found": "to repair",
    "held": "waiting for approval",
    "rejected": "left as rejected",
    "queued": "queued for repair",
    "watched": "to check again",
}
