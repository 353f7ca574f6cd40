"""Reads a completion for ``fire`` as one for ``FIRE``, if no other mapping can be meant. No I/O."""

from collections.abc import Iterable

import msgspec

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import PreviousDecisions
from shared.facts import Fact


def respell_certifications(facts: Iterable[Fact], catalogue: Catalogue, before: PreviousDecisions) -> list[Fact]:
    """Return the facts with each completion's certification as the mappings spell it. Its key stays the same.

    A completion that an earlier release left unmapped stays so, because an upgrade must send ESR nothing unasked.
    """
    respelled = []
    for fact in facts:
        written = fact.data.get("certification_idnumber", "") if fact.entity == "completion" else ""
        names = catalogue.find_other_spellings(written)
        if len(names) == 1 and not keeps_spelling(fact.key, before):
            data = fact.data | {"certification_idnumber": names[0], "written_as": written}
            respelled.append(msgspec.structs.replace(fact, data=data))
        else:
            respelled.append(fact)
    return respelled


def keeps_spelling(completion_key: str, before: PreviousDecisions) -> bool:
    """Whether the completion was found to be unmapped by a release for which capitals mattered."""
    earlier = before.get(("lms", completion_key))
    if earlier is None or earlier.verdict not in ("unmapped", "not_staff"):
        return False
    return not (earlier.provenance.is_mapped or earlier.provenance.ignores_case)
