"""Applies an operator's decision about an account to a person who has several records."""

from dataclasses import dataclass

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.desired_state import make_idnumber
from services.outbound.groups import store
from shared.errors import DecisionError
from shared.events import Person


@dataclass(frozen=True, slots=True)
class GroupOutcome:
    """``person_id`` is the record that the decision is about. With ``is_done``, the group had that account."""

    person_id: str
    is_done: bool = False


async def apply_to_group(
    connection: AsyncConnection, vpd: str, person_id: str, lms_id: str, policies: store.Policies
) -> GroupOutcome:
    """Switch to ``lms_id`` if another of the person's records has it, or else name the holder. Raises DecisionError."""
    key = make_idnumber(vpd, person_id)
    rows = await store.lock_related(connection, [key])
    if key not in rows:
        return GroupOutcome(person_id)
    holder_key = rows[key].holder or key
    holder = rows.get(holder_key, rows[key])
    if lms_id and holder_key != key and lms_id == holder.lms_id:
        return GroupOutcome(person_id, is_done=True)
    if holder.vpd != vpd:
        raise DecisionError(f"trust {holder.vpd} maintains this person's account. Ask it to make the change")
    person = msgspec.convert(holder.person, Person)
    if person.same_as and person.same_as != msgspec.convert(holder.own_person, Person).same_as:
        raise DecisionError(
            f"this may be the same person as {person.same_as}. Decide that first, with 'esrbridge people same' or "
            "'esrbridge people different'"
        )
    for other_key, row in rows.items():
        if lms_id and (row.vpd, row.holder, row.lms_id) == (vpd, holder_key, lms_id) and other_key != holder_key:
            await store.choose_holder(connection, other_key, holder_key, policies)
            return GroupOutcome(person_id, is_done=True)
    return GroupOutcome(holder.person_id)
