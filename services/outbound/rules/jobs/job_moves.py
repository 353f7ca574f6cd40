"""Finds the jobs that pass from one person to another, as when ESR corrects an assignment's person.

The holder loses the job by an ordinary removal, with its limit. Only then can the claimant have its idnumber.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from services.outbound.model.jobs import JobHolder, JobMove, JobsRow
from services.outbound.rules.jobs.job_changes import list_desired_jobs
from shared.config import TrustConfig

Claims = Mapping[str, Sequence[JobsRow]]
"""The people who should have a job and lack it, by its idnumber."""


def list_claims(trust: TrustConfig, rows: Iterable[JobsRow]) -> Claims:
    """Return these people's claims."""
    claims = defaultdict(list)
    for row in rows:
        for key in list_desired_jobs(trust, row).keys() - row.jobs.keys():
            claims[key].append(row)
    return claims


def list_moves(claims: Claims, holders: Iterable[JobHolder]) -> list[JobMove]:
    """Return a move for each claim to a job that has a holder.

    Until both people's events arrive, both may appear to have the job. The newer claim wins, or they would take it from
    each other forever.
    """
    moves = []
    for holder in holders:
        for claimant in claims[holder.key]:
            is_due = holder.claimed_by is None or holder.claimed_by < claimant.file_no
            moves.append(JobMove(holder.key, holder.person_id, claimant.person_id, is_due))
    return moves


def note_moves(rows: Iterable[JobsRow], moves: Iterable[JobMove], freed: Collection[str] = ()) -> list[JobsRow]:
    """Return the rows with the jobs that each must give up or wait for. Nobody waits for those that are ``freed``."""
    reassigned = defaultdict(set)
    awaited = defaultdict(set)
    for move in moves:
        if move.is_due:
            reassigned[move.holder_id].add(move.key)
        if move.key not in freed:
            awaited[move.claimant_id].add(move.key)
    return [replace(row, reassigned=reassigned[row.person_id], awaited=awaited[row.person_id]) for row in rows]
