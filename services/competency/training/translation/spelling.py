"""Reads a completion for ``fire`` as one for ``FIRE``, if no other mapping can be meant. No I/O."""

from collections.abc import Iterable

import msgspec

from services.competency.training.translation.catalogue import Catalogue
from shared.facts import Fact


def respell_certifications(facts: Iterable[Fact], catalogue: Catalogue) -> list[Fact]:
    """Return the facts with each completion's certification as the mappings spell it. Its key stays the same."""
    respelled = []
    for fact in facts:
        written = fact.data.get("certification_idnumber", "") if fact.entity == "completion" else ""
        names = catalogue.find_other_spellings(written)
        if len(names) == 1:
            data = fact.data | {"certification_idnumber": names[0], "written_as": written}
            respelled.append(msgspec.structs.replace(fact, data=data))
        else:
            respelled.append(fact)
    return respelled
