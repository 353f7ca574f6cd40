"""Sample responses for the console's worklist pages."""

from shared.contracts.completions.outbound import WorklistEntry

PAGE = "/trusts/991/worklist"
ENTRY = dict.fromkeys(WorklistEntry.model_fields, "1") | {"action": "delete", "competence_name": "=<b>Fire"}
