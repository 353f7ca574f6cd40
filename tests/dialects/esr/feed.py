"""Chooses the lines of ESR's full and changes files, by comparing its records with those of the night before."""

from datetime import date, timedelta
from itertools import pairwise

from tests.dialects.esr.files import Line

SYSTEM_STATUSES = {"EMP": "ACTIVE_ASSIGN", "EX_EMP": "TERM_ASSIGN", "APL": "OFFER", "EX_APL": "TERM_APL"}
APPLICANT_STATUSES = {"APL": "Offered Post Conditional", "EX_APL": "Terminate Application"}
_USER_STATUSES = APPLICANT_STATUSES | {"EMP": "Active Assignment", "EX_EMP": "Terminate Assignment"}


def take_snapshot(records, rules):
    """Return for each subject and key a list of rows, which has several only for date slices."""
    people = {name: _list_slices(person, rules) for name, person in records.people.items()}
    if rules.deletes_withdrawn_applicants:
        people = {name: rows for name, rows in people.items() if rows[-1]["system_person_type"] != "EX_APL"}
    latest = {name: rows[-1:] for name, rows in people.items()}
    training = [_describe_training(held) for held in records.training]
    return {
        "person": people,
        "assignment": people,
        "contact": latest,
        "leaving": {name: rows for name, rows in latest.items() if rows[0]["actual_termination_date"]},
        "competence": {entry: [entry.facts | {"date_from": date(2020, 1, 1)}] for entry in records.competences},
        "training": {tuple(row[fact] for fact in rules.training_key): [row] for row in training},
        "lookup": {"gender": [{"unused": "GENDER"}]},
    }


def _list_slices(person, rules):
    slices = []
    for start, next_start in pairwise([*person.types, None]):
        person_type = person.types[start]
        is_applicant = person_type in APPLICANT_STATUSES
        row = person.facts | {
            "effective_start": start,
            "effective_end": next_start - timedelta(days=1) if next_start else None,
            "system_person_type": person_type,
            "group": "APPLICANTS" if is_applicant else "STAFF",
            "applicant_status": APPLICANT_STATUSES.get(person_type),
            "assignment_id": str(8100000 + person.number),
            "assignment_type": "A" if is_applicant else "E",
            "system_assignment_status": SYSTEM_STATUSES[person_type],
            "user_assignment_status": _USER_STATUSES[person_type],
        }
        slices.append(row | {"employee_number": None, "hire_date": None} if is_applicant else row)
    return slices[-1:] if rules.current_state else slices


def _describe_training(training):
    return {
        **training.person.facts,
        **training.competence.facts,
        "competency_element_id": training.record_id,
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "date_from": training.date_from,
        "date_to": training.date_to,
    }


def list_lines(kind, before, now):
    lines = []
    for layout in kind.layouts:
        rows = _list_changes(layout, before.get(layout.subject, {}), now[layout.subject], kind.role == "full")
        lines += [Line(layout, row) for row in rows if row["mark"] in layout.changes]
    return [line for line in lines if not kind.group or line.facts["group"] == kind.group]


def _list_changes(layout, before, now, with_unchanged):
    def select(row):
        return [row.get(fact) for fact in layout.facts]

    for key, rows in before.items():
        if key not in now and layout.subject == "leaving":
            yield rows[-1] | {"mark": "update", "actual_termination_date": None}
        elif key not in now:
            yield rows[-1] | {"mark": "delete"}
    for key, rows in now.items():
        sent = [select(row) for row in before.get(key, [])]
        for row in rows:
            if with_unchanged or select(row) not in sent:
                yield row | {"mark": "update" if sent else "insert"}
