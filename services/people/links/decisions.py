"""Applies an operator's decision about two records on a shared site. No I/O."""

from collections.abc import Mapping

from msgspec.structs import replace

from services.people.duplicates.rules import Identity, agreeing_columns
from services.people.links.model import (
    NO_PAIR,
    CrossKey,
    CrossPair,
    CrossPairs,
    Groups,
    RecordKey,
    get_group,
    make_shared_site_key,
)
from shared.errors import DecisionError


def apply_decision(
    key: CrossKey, decision: CrossPair, pairs: CrossPairs, groups: Groups, identities: Mapping[RecordKey, Identity]
) -> dict[CrossKey, CrossPair]:
    """Return the pairs that a decision changes; the state ``open`` undoes. Raises DecisionError.

    A link extends to the duplicates of both records, so the decision replaces earlier ones about those too.
    """
    related = (make_shared_site_key(a, b) for a in get_group(groups, key.first) for b in get_group(groups, key.second))
    decided = [other for other in related if pairs.get(other, NO_PAIR).state in ("same", "different")]
    if decision.state == "open" and not decided:
        raise DecisionError("there is no decision to undo for these 2 records")
    if not decided and not agreeing_columns(identities[key.first], identities[key.second]):
        # Otherwise one trust could link to anybody in the other. The same answer is given for an unknown ID.
        raise DecisionError(
            "the other trust has no record with this ID that agrees with yours in 2 of NI number, birth date and "
            "last name. Check the IDs, or ask for ESR to be corrected"
        )
    return {other: replace(decision, agree=pairs.get(other, NO_PAIR).agree) for other in decided or [key]}
