"""What no source gives about a trust's posts, in the words that every page, command and file uses. No I/O."""

from collections.abc import Collection
from typing import Final

from pydantic import Field

from shared.common.counts import format_count
from shared.contracts.base import ResponseModel

FACT_LABELS: Final = {
    "organisations": "wards",
    "staff_groups": "staff groups",
    "job_roles": "job roles",
    "positions": "positions",
    "assignment_categories": "assignment categories",
    "managers": "managers",
}
"""Apart from managers, the keys are the lists of a requirement rule."""

GROUPING_FACTS: Final = {"division": "organisations", "organisation": "organisations", "staff-group": "staff_groups"}
"""The fact that each grouping of a report needs."""

HOW_TO_SUPPLY: Final = "A staff list from ESR can supply them (see docs/connecting/staff-list.md)."


def describe_missing(facts: Collection[str], *, is_stored: bool = False) -> str:
    """Say which facts nobody has, and how to supply them. Empty if there are none."""
    if not facts:
        return ""
    if is_stored:
        return f"No {name_facts(facts)} were known for this month. A staff list can supply them for later months."
    return f"No {name_facts(facts)} are known for this trust's staff. {HOW_TO_SUPPLY}"


def name_facts(facts: Collection[str]) -> str:
    """Return a list such as 'wards, positions or managers'."""
    *others, last = [label for fact, label in FACT_LABELS.items() if fact in facts]
    return f"{', '.join(others)} or {last}" if others else last


class PostGaps(ResponseModel):
    """The facts that a report or its rules use, but that none of the trust's employees has."""

    missing: list[str] = Field(default_factory=list, description=f"Some of: {', '.join(FACT_LABELS)}.")
    rules: int = Field(default=0, description="The trust's rules and ESR's requirements that depend on one of them.")
    has_posts: bool = Field(default=True, description="Whether anything is known about any employee's post.")
    without_post: int = Field(default=0, description="People whom rules by post miss, although others have posts.")

    def describe(self, *, is_stored: bool = False) -> str:
        """Say what is missing, and what that does to the figures. Empty if nothing is."""
        sentences = [describe_missing(self.missing, is_stored=is_stored)]
        if self.rules:
            rules = format_count(self.rules, "requirement rule")
            sentences.append(
                f"Without them, {rules} cannot be applied in full, so some required training is not counted."
            )
        if self.without_post:
            people = format_count(self.without_post, "person", "people")
            sentences.append(
                f"No post is known for {people} in the trust, so the training that it needs is not counted."
            )
        return " ".join(filter(None, sentences))
