"""What other processes know of the feature. It imports only from ``shared.contracts``."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Declaration, Topic
from shared.contracts.attention.issue_kinds import declare_kind
from shared.contracts.base import TRUST, Counts, NoParameters
from shared.contracts.operation import Operation
from shared.contracts.rights import Right

NO_EMPLOYEES: Final = declare_kind(
    Declaration(
        "no-employees",
        meaning="the last headcount found no employees",
        advice="Request a full file from ESR.",
        category=Category.TASK,
        alert=Alert("NoEmployees"),
        topic=Topic.PEOPLE,
        runbook="ESR has sent no employees. Request a full file.",
    )
)

NO_APPLICANTS: Final = declare_kind(
    Declaration(
        "no-applicants",
        meaning="the last headcount found no applicants",
        advice="Ask ESR to send applicants, or acknowledge that the trust does without them.",
        needs_decision=True,
        category=Category.TASK,
        page="tonight",
        alert=Alert("NoApplicants"),
        topic=Topic.PEOPLE,
        runbook="ESR has sent no applicants. Decide whether it should.",
    )
)

GET_HEADCOUNT: Final = Operation("people", "GET", f"{TRUST}/headcount", NoParameters, Counts, right=Right.SEE)
