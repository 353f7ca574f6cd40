"""The trusts' plans as text and as JSON. No I/O."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from esrbridge.reports.plan import MAX_EXAMPLES, describe_stages
from services.outbound.model.holds import Hold
from shared.common.release import RELEASE
from shared.contracts.lms.plan import KIND_LABELS, Plan, PlanItem


@dataclass(frozen=True, slots=True)
class TrustPlan:
    """A trust's plan, or why none could be made."""

    vpd: str
    plan: Plan | None = None
    items: Sequence[PlanItem] = ()
    problem: str = ""
    is_live: bool = True
    holds: Sequence[Hold] = ()
    """What waits for approval already. A plan leaves some of that out."""

    def describe(self) -> Iterator[str]:
        """Yield the lines of the plan."""
        if self.plan is None:
            yield f"Trust {self.vpd}: no plan could be made: {self.problem}"
            return
        yield f"Trust {self.vpd}: the plan under release {RELEASE}"
        if not self.is_live:
            yield "It is in plan mode, so only the stages that have been approved are written."
        examples = [item for items in self._group().values() for item in items[:MAX_EXAMPLES]]
        yield from describe_stages(self.plan, examples)
        if self.holds:
            yield "\nOn hold already"
            yield from (f"{len(hold.undecided):>9,}  {hold.noun.capitalize()} ({hold.id})" for hold in self.holds)
        yield ""
        yield from self.plan.notes

    def list_changes(self) -> list[dict[str, Any]]:
        """Return an entry for each kind of item in the plan, or one that says why there is none."""
        if self.plan is None:
            return [{"vpd": self.vpd, "stage": "", "code": "no-plan", "text": self.problem, "count": 0, "items": []}]
        planned = [
            {
                "vpd": self.vpd,
                "stage": stage,
                "code": kind,
                "text": KIND_LABELS[kind],
                "count": len(items),
                "items": [item.to_json() for item in items],
            }
            for (stage, kind), items in self._group().items()
        ]
        held = [
            {
                "vpd": self.vpd,
                "stage": "",
                "code": "on-hold",
                "text": hold.id,
                "count": len(hold.undecided),
                "items": [],
            }
            for hold in self.holds
        ]
        return planned + held

    def _group(self) -> dict[tuple[str, str], list[PlanItem]]:
        groups: dict[tuple[str, str], list[PlanItem]] = {}
        for item in self.items:
            groups.setdefault((item.stage, item.kind), []).append(item)
        return groups
