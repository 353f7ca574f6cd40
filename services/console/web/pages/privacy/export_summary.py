"""Summarises a subject access export for the person it is about. No I/O.

The summary is read from the export alone, so it never says more than the detail that follows it.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import itemgetter
from typing import Any, Final

from services.console.web.formatting import capitalise_first, format_external_date, humanise
from shared.formats.cstf import format_competence_name
from shared.formats.positions import position_title

Row = Mapping[str, Any]
Facts = Sequence[tuple[str, str]]

_STATES: Final = {
    "employee": "Employee",
    "applicant": "Applicant with an offer",
    "leaver": "Left, or application ended",
    "non_staff": "Registered by the trust, not employed through ESR",
    "out_of_scope": "In ESR, but not someone the trust gives a learning account",
}
_SOURCES: Final = {"esr": "ESR", "lms": "learning system"}
_SEND_RESULTS: Final = {"open": "Waiting for ESR to confirm", "confirmed": "Accepted", "rejected": "Rejected"}


@dataclass(frozen=True, slots=True)
class ExportSummary:
    """Labelled values, and the rows of three tables. Every value is ready to show."""

    identity: Facts
    employment: Facts
    posts: Sequence[tuple[str, ...]]
    """Post, assignment number, first day and status."""
    account: Facts
    training: Sequence[tuple[str, ...]]
    """Subject, day achieved, expiry and source, newest first."""
    sent: Sequence[tuple[str, ...]]
    """Subject, day achieved, day sent and result, newest first."""
    failed_records: int


def summarise_for_person(export: Row) -> ExportSummary:
    """Return the summary of an export."""
    sections = {
        f"{service['service']}.{section['name']}": section["rows"]
        for service in export["services"]
        for section in service["sections"]
    }
    records = sorted(sections.get("people.people", ()), key=_is_merged_into_another)
    person = _get_first(records, "person")
    main_id = str(person.get("person_id", export["person_id"]))
    other_ids = [record["person_id"] for record in records[1:]]
    facts = sections.get("people.facts", ())
    latest = _list_latest(facts, "non_staff") + _list_latest(facts, "person")
    details = _get_first(_put_first(reversed(latest), "owner", main_id), "data") | person
    return ExportSummary(
        identity=_describe_identity(main_id, other_ids, details),
        employment=_describe_employment(details),
        posts=[
            _describe_post(fact["data"]) for fact in _list_latest(facts, "assignment") or _list_latest(facts, "post")
        ],
        account=_describe_account(
            _get_first(_put_first(sections.get("outbound.accounts", ()), "person_id", main_id), "seen"),
            _get_first(sections.get("outbound.observed_accounts", ()), "account"),
        ),
        training=_list_training(sections.get("competency.decisions", ())),
        sent=_list_sent(sections.get("confirmations.items", ()), sections.get("confirmations.completions", ())),
        failed_records=len(sections.get("console.dead_letters", ())),
    )


def _is_merged_into_another(record: Row) -> bool:
    return bool(_get_first([record], "person").get("same_as"))


def _put_first(rows: Iterable[Row], column: str, value: str) -> list[Row]:
    return sorted(rows, key=lambda row: row.get(column) != value)


def _get_first(rows: Iterable[Row], column: str) -> dict[str, Any]:
    return next((dict(row[column]) for row in rows if row.get(column)), {})


def _list_latest(facts: Iterable[Row], entity: str) -> list[Row]:
    """Return the newest version of each record of one kind. ESR sends one for each date on which it changed."""
    versions = sorted((fact for fact in facts if fact.get("entity") == entity), key=lambda fact: fact.get("slice", ""))
    return list({fact.get("key"): fact for fact in versions}.values())


def _format_day(value: str | None) -> str:
    return format_external_date(value) if value else ""


def _drop_empty(*facts: tuple[str, str | None]) -> Facts:
    return [(label, value) for label, value in facts if value]


def _describe_identity(person_id: str, other_ids: Sequence[str], details: Row) -> Facts:
    names = (details.get(part) for part in ("title", "first_name", "middle_names", "last_name"))
    emails = (details.get(name) for name in ("email", "office_email", "contact_email"))
    return _drop_empty(
        ("Name", " ".join(filter(None, names))),
        (
            "Known as",
            details.get("preferred_name") if details.get("preferred_name") != details.get("first_name") else "",
        ),
        ("Previous last name", details.get("previous_last_name")),
        ("Date of birth", _format_day(details.get("date_of_birth") or details.get("birth_date"))),
        ("National Insurance number", details.get("ni_number")),
        ("Email address", ", ".join(dict.fromkeys(filter(None, emails)))),
        ("Employee number", details.get("employee_number")),
        ("Applicant number", details.get("applicant_number")),
        ("Person ID", person_id),
        ("Merged with person ID", ", ".join(other_ids) or details.get("same_as")),
    )


def _describe_employment(details: Row) -> Facts:
    return _drop_empty(
        ("Status", _STATES.get(details.get("state", ""))),
        ("Start date", _format_day(details.get("hire_date") or details.get("projected_hire_date"))),
        ("Last day", _format_day(details.get("termination_date") or details.get("actual_termination_date"))),
        ("Main post", position_title(details.get("position_name", ""))),
        ("Department", details.get("organisation_name")),
        ("Staff group", details.get("staff_group")),
        ("Previous employer", details.get("previous_employer")),
    )


def _describe_post(assignment: Row) -> tuple[str, ...]:
    return (
        position_title(assignment.get("position_name", "")) or "Not recorded",
        assignment.get("assignment_number", ""),
        _format_day(assignment.get("earliest_assignment_start") or assignment.get("effective_start")),
        assignment.get("user_assignment_status", ""),
    )


def _describe_account(written: Row, observed: Row) -> Facts:
    account = written or observed
    status = ""
    if account:
        status = "Suspended" if account.get("suspended") else "Open"
    return _drop_empty(
        ("User name", account.get("username")),
        ("Email address", account.get("email")),
        ("Status", status),
        ("Last login", _format_day(observed.get("last_login"))),
    )


def _list_training(decisions: Iterable[Row]) -> list[tuple[str, ...]]:
    """Return one row for each subject and day, although ESR and the LMS may both have a record of it."""
    trainings: dict[tuple[str, str, bool], list[Row]] = {}
    for row in decisions:
        decision = row.get("decision") or {}
        if day := decision.get("achieved_on"):
            subject = decision.get("competence_name") or decision.get("certification") or decision.get("need") or ""
            is_removed = row.get("verdict") in ("removed", "withdrawn")
            trainings.setdefault((day, format_competence_name(subject), is_removed), []).append(decision)
    lines: list[tuple[str, ...]] = []
    for day, subject, is_removed in sorted(trainings, reverse=True):
        records = trainings[day, subject, is_removed]
        expires_on = max(record.get("expires_on", "") for record in records)
        sources = sorted({_SOURCES.get(record["source"], "") for record in records})
        origin = capitalise_first(" and ".join(sources))
        if is_removed:
            origin += ", since removed"
        lines.append((subject or "Not named", _format_day(day), _format_day(expires_on) or "No date", origin))
    return lines


def _list_sent(items: Iterable[Row], completions: Iterable[Row]) -> list[tuple[str, ...]]:
    names = {completion["key"]: completion["competence_name"] for completion in completions}
    lines: list[tuple[str, ...]] = []
    for item in sorted(items, key=itemgetter("sent_at"), reverse=True):
        subject = format_competence_name(names.get(item["key"]) or f"Competence {item['competence_id']}")
        if item["change"] != "new":
            subject += f", {item['change']}"
        result = _SEND_RESULTS.get(item["state"]) or humanise(item["state"])
        lines.append((subject, _format_day(item["achieved_on"]), _format_day(item["sent_on"]), result))
    return lines
