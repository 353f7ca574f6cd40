"""The simulated trust's ESR competences and their equivalent LMS certifications.

The subjects are the eleven of the Core Skills Training Framework (CSTF). Renewal periods differ between public sources
and change over time; these are for the sandbox only.
"""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Competence:
    """An ESR competence with its validity period. ``{vpd}`` in the name is replaced by the trust's VPD.

    ``certification`` is the LMS idnumber, or None if the LMS has no equivalent and records evidence instead.
    ``held_by`` is the share of employees who have the competence.
    """

    competence_id: str
    name: str
    months: int
    held_by: float
    certification: str | None

    @property
    def title(self) -> str:
        """The short name, which is also the name of the LMS certification."""
        return self.name.split("|")[2]


def _format_period(months: int) -> str:
    return "1 Year" if months == 12 else f"{months // 12} Years"


def _build_competences(
    first_id: int, prefix: str, rows: list[tuple[str, int, float, str | None]]
) -> tuple[Competence, ...]:
    return tuple(
        Competence(str(first_id + index), f"{prefix}|{title} - {_format_period(months)}|", months, share, certification)
        for index, (title, months, share, certification) in enumerate(rows)
    )


NATIONAL: Final = _build_competences(
    3100001,
    "NHS|CSTF",
    [
        ("Fire Safety", 24, 0.65, "FIRE-2Y"),
        ("Safeguarding Adults - Level 1", 36, 0.45, "SGA-L1-3Y"),
        ("Resuscitation - Level 2 - Adult Basic Life Support", 12, 0.35, "RESUS-L2-ADULT-1Y"),
        ("NHS Conflict Resolution (England)", 36, 0.60, "CONFLICT-3Y"),
        ("Equality, Diversity and Human Rights", 36, 0.60, "EDHR-3Y"),
        ("Health, Safety and Welfare", 36, 0.60, "HSW-3Y"),
        ("Infection Prevention and Control - Level 1", 36, 0.50, "IPC-L1-3Y"),
        ("Infection Prevention and Control - Level 2", 12, 0.30, "IPC-L2-1Y"),
        ("Information Governance and Data Security", 12, 0.65, "IG-1Y"),
        ("Moving and Handling - Level 1", 36, 0.50, "MH-L1-3Y"),
        ("Moving and Handling - Level 2", 24, 0.30, "MH-L2-2Y"),
        ("Preventing Radicalisation - Basic Prevent Awareness", 36, 0.45, "PREVENT-BASIC-3Y"),
        ("Preventing Radicalisation - Levels 3, 4 & 5", 36, 0.10, None),
        ("Resuscitation - Level 1", 12, 0.30, "RESUS-L1-1Y"),
        ("Resuscitation - Level 2 - Paediatric Basic Life Support", 12, 0.10, "RESUS-L2-PAED-1Y"),
        ("Safeguarding Adults - Level 2", 36, 0.30, "SGA-L2-3Y"),
        ("Safeguarding Adults - Level 3", 36, 0.10, "SGA-L3-3Y"),
        ("Safeguarding Children (Version 2) - Level 1", 36, 0.45, "SGC-L1-3Y"),
        ("Safeguarding Children (Version 2) - Level 2", 36, 0.30, "SGC-L2-3Y"),
        ("Safeguarding Children (Version 2) - Level 3", 36, 0.10, "SGC-L3-3Y"),
    ],
)

LOCAL: Final = _build_competences(
    3190001,
    "{vpd}|LOCAL",
    [("Ward Medical Gases", 24, 0.15, None), ("Blood Tracking Awareness", 24, 0.10, None)],
)

COMPETENCES: Final = NATIONAL + LOCAL

#: (LMS certification idnumber, ESR competence name) pairs, as in a trust's mappings. One CSTF competence and the local
#: ones are deliberately unmapped so that they produce evidence items.
CATALOGUE: Final = [
    (competence.certification, competence.name) for competence in COMPETENCES if competence.certification is not None
]
