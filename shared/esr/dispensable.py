"""Finds the columns whose invalid value costs only itself, because a record means the same without it."""

from collections.abc import Collection, Iterable
from typing import Final

from shared.esr.faults import Fault, RecordCode
from shared.esr.specification.layout import RecordLayout
from shared.esr.translation.rules import Rule
from shared.esr.translation.vocabulary import FROM_ESR

DISPENSABLE_FACTS: Final = frozenset(
    {
        "title", "first_name", "middle_names", "preferred_name", "previous_last_name", "date_of_birth", "ni_number",
        "office_email", "contact_email", "applicant_number",
        "earliest_assignment_start", "primary_assignment", "grade", "assignment_location_id",
        "supervisor_person_id", "supervisor_assignment_id",
        "hierarchy_version_from", "certification_date", "last_update",
    }
)  # fmt: skip
"""Every other fact helps to decide whose record it is, whether they are employed or in scope, or what is valid when."""

_VALUE_ERRORS: Final = frozenset({RecordCode.R102, RecordCode.R103, RecordCode.R104, RecordCode.R106, RecordCode.R107})


def list_dispensable_columns(layout: RecordLayout, rules: Iterable[Rule]) -> frozenset[str]:
    """Return a layout's optional columns on which no condition and no indispensable fact rests."""
    needed = set()
    for rule in rules:
        facts = FROM_ESR[rule.record].facts if rule.record in FROM_ESR else {}
        needed |= rule.list_columns(*(facts.keys() - DISPENSABLE_FACTS))
        needed |= {condition.name for condition in rule.conditions}
    return frozenset(name for name, column in layout.kept_columns.items() if not column.required) - needed


def leave_out_invalid(fields: dict[str, str], faults: Iterable[Fault], columns: Collection[str]) -> tuple[Fault, ...]:
    """Remove the invalid values of these columns from ``fields``. Return the faults, with a warning for each."""
    remaining: list[Fault] = []
    for fault in faults:
        if fault.code not in _VALUE_ERRORS or fault.column is None or fault.column not in columns:
            remaining.append(fault)
        elif fields.pop(fault.column, None) is not None:
            remaining.append(describe_left_out(fault))
    return tuple(remaining)


def describe_left_out(fault: Fault) -> Fault:
    """Return the warning that takes the place of an error in a dispensable value."""
    return Fault(RecordCode.R116, fault.line, fault.column, f"{fault.text}, and was left out")
