"""Reads from a profile how ESR finds and changes the records that it was sent."""

from typing import Final

from services.outbound.model.completions import EsrInterface
from shared.esr.profile import Profile
from shared.esr.translation.vocabulary import WITHDRAWAL

_ID_FACTS: Final = frozenset({"esr_record_id", "held_record_id"})


def describe_interface(profile: Profile) -> EsrInterface:
    """Return what the rules need to know of a profile."""
    abilities, facts = profile.abilities, profile.completion_facts
    withdrawal_facts = profile.dialect.list_sent_facts(WITHDRAWAL)
    uses_references = abilities.correction == "replace" and "lms_reference" in withdrawal_facts
    uses_references &= not abilities.renews_in_place
    return EsrInterface(
        abilities,
        tracks_references=uses_references and not (facts | withdrawal_facts) & _ID_FACTS,
        renews_in_place=abilities.renews_in_place,
        takes_held_record_id="held_record_id" in facts | withdrawal_facts,
        takes_expiry="date_to" in facts,
        feed_has_record_ids=profile.dialect.has_record_ids,
    )
