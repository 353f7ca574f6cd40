"""HTTP contract of ``ingest`` for what makes no sense in ESR's files, which every plan shows."""

from typing import Final

from pydantic import Field

from shared.contracts.base import TRUST, NoParameters, ResponseModel
from shared.contracts.lms.plan import Plan
from shared.contracts.operation import Operation
from shared.contracts.rights import Right

DOUBTS_HEADING: Final = "ESR's files make no sense as the profile reads them. Correct it before you apply this plan."


class FeedDoubts(ResponseModel):
    """What no real workforce would show."""

    doubts: list[str] = Field(description="A sentence for each, with the likely column and without anyone's data.")

    def add_to(self, plan: Plan) -> Plan:
        """Return a plan whose notes begin with the doubts."""
        if not self.doubts:
            return plan
        return plan.model_copy(update={"notes": [DOUBTS_HEADING, *self.doubts, *plan.notes]})


GET_FEED_DOUBTS: Final = Operation(
    "ingest", "GET", f"{TRUST}/feed-doubts", NoParameters, FeedDoubts, slow=True, right=Right.SEE
)
