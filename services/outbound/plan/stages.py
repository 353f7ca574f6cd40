"""The SQL conditions that keep a trust in plan mode from writing anything before its stage is approved."""

from typing import Literal

Stage = Literal["accounts", "training", "completions"]


def build_stage_condition(stage: Stage, account: str, is_planning: str = "CAST(:is_planning AS boolean)") -> str:
    """Return the condition that ``stage`` may be written for the row of ``outbound.accounts`` named ``account``.

    Someone who leaves an approved organisation stays covered once the bridge has written for them.
    """
    return (
        f"(NOT {is_planning} OR EXISTS (SELECT FROM outbound.stages s WHERE s.vpd = {account}.vpd "
        f"AND s.stage = '{stage}' AND s.state = 'approved' AND (s.organisations IS NULL "
        f"OR {account}.person->>'organisation_id' = ANY(s.organisations) "
        f"OR EXISTS (SELECT FROM outbound.earlier_values e WHERE (e.vpd, e.cause, e.person_id) = "
        f"({account}.vpd, '{stage}', {account}.person_id)))))"
    )


def build_trust_condition(stage: Stage, vpd: str, is_planning: str = "CAST(:is_planning AS boolean)") -> str:
    """Return the condition that ``stage`` may be written for at least some of the trust's people."""
    return (
        f"(NOT {is_planning} OR EXISTS (SELECT FROM outbound.stages s WHERE s.vpd = {vpd} "
        f"AND s.stage = '{stage}' AND s.state = 'approved'))"
    )


def build_write_condition(stage: Stage, account: str) -> str:
    """Return the condition that a sync pass may write: the stage is open, and the account is not being unlinked."""
    return (
        f"{build_stage_condition(stage, account)} AND {account}.person_id <> ALL(ARRAY("
        "SELECT m.person_id FROM outbound.matches m WHERE m.vpd = :vpd AND m.state = 'returning'))"
    )
