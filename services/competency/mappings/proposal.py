"""Lists unmapped competences, each with its best matching certification. No I/O."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any

import msgspec

from services.competency.compliance.targets import Target
from services.competency.mappings.fitting import Fitting, Offer
from services.competency.meaning.catalogue import Catalogue, Definition


def proposal_of(catalogue: Catalogue, seen: Iterable[str], people: Mapping[str, int], day: date) -> dict[str, Any]:
    """Return the certifications to choose from, and each unmapped competence with its best match.

    ``completed_idnumbers`` come from completions. ``people`` counts the holders of each competence, by ID. ``listed``
    in the result is whether the LMS reported its certifications.
    """
    offers = _offers(catalogue, seen)
    return {
        "listed": catalogue.listed is not None,
        "certifications": msgspec.to_builtins(offers),
        "competences": _proposed(catalogue, offers, people, day),
    }


def _offers(catalogue: Catalogue, seen: Iterable[str]) -> list[Offer]:
    """Return the certifications that the LMS lists, or else those known from completions and mappings."""
    if catalogue.listed is not None:
        return [Offer(one.idnumber, one.name, one.active_period) for _, one in sorted(catalogue.listed.items())]
    return [Offer(name) for name in sorted({*seen, *(row.certification for row in catalogue.said.mappings)})]


def _proposed(catalogue: Catalogue, offers: list[Offer], people: Mapping[str, int], day: date) -> list[dict[str, Any]]:
    """Return the CSTF competences, then others that someone holds or that match a certification's name.

    An ended competence is included while people hold it, but only towards the LMS, as ESR no longer accepts it.
    """
    current = [one for one in catalogue.definitions.values() if one.runs(day) or people.get(one.competence_id)]
    fitting = Fitting(offers, current)
    found: list[dict[str, Any]] = []
    for one in sorted(current, key=_order):
        if catalogue.rows_of(one):
            continue
        fit, held = fitting.of(one), people.get(one.competence_id, 0)
        if one.skill or held or fit.certification:
            # A non-CSTF competence goes to ESR only if the trust has listed it.
            both = one.skill is not None and one.runs(day)
            said = {"certification": fit.certification, "sure": fit.sure, "reason": fit.reason, "others": fit.others}
            told = {"people": held, "direction": "both" if both else "to-lms", "ended": not one.runs(day)}
            found.append({**_told(one, fitting), **told, **said})
    return found


def _order(one: Definition) -> tuple[Any, ...]:
    skill = one.skill
    return (skill is None, *(skill.kind if skill else ()), one.competence_name, one.competence_id)


def _told(one: Definition, fitting: Fitting) -> dict[str, Any]:
    """Return a competence's display fields. The level is shown only if the subject has several."""
    skill = one.skill
    level = skill.level if skill and len(fitting.levels_of(skill.subject)) > 1 else ""
    title = Target(skill.subject, level, skill.topic).title if skill else ""
    return {
        "competence_id": one.competence_id,
        "competence": one.competence_name,
        "subject": title,
        "period": skill.period if skill else "",
    }
