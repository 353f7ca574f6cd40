"""The starters report in words and as spreadsheets, for the console and the command line. No I/O."""

from collections.abc import Mapping
from datetime import date
from typing import Any, Final

from shared.contracts.reporting.starters import (
    ASSUMED_MINUTES,
    INDUCTION_DAYS,
    RENEWAL_DAYS,
    AccountStatus,
    Gap,
    NeededTraining,
    Starter,
    StartersReport,
    TrainingResult,
)
from shared.formats.spreadsheets import Sheet

ACCOUNTS: Final[Mapping[AccountStatus, str]] = {
    "ready": "Ready",
    "waiting": "Waiting for the LMS",
    "refused": "Refused by the LMS",
    "needs_decision": "Needs a decision",
    "cannot_sign_in": "Cannot sign in",
    "unverified": "Sent, not verified",
    "suspended": "Suspended",
    "other_trust": "At another trust",
    "on_first_day": "Opens on first day",
    "left": "Has left",
    "unknown": "Not known",
}
RESULTS: Final[Mapping[TrainingResult, str]] = {
    "accepted": "Accepted",
    "not_required": "Accepted, but not required for this post",
    "not_accepted": "Not accepted under the trust's rules for transferred training",
    "expired": "Expires before the first day",
    "undated": "Not counted, because its expiry date cannot be worked out",
    "undefined": "Waiting for ESR to send the competence",
}
GAPS: Final[Mapping[Gap, str]] = {
    "none_brought": "none brought",
    "not_accepted": "not accepted",
    "expired": "expired by the first day",
    "other_level": "brought another level",
    "incomplete": "brought only part",
}
DEFINITIONS: Final = {
    "Starters": "People whose hire date, projected start date or first day as non-staff is in the period.",
    "Fully trained on day one": (
        "Starters whose required training was all done before their first day and valid on it. Those who need no "
        "training are left out. It uses today's rules, and the present post of anyone who still works here."
    ),
    "Records transferred": (
        "Competences in ESR from before the first day that the trust accepts and that are valid on that day, one for "
        "each person and competence. For someone who returns, this includes their earlier training here."
    ),
    "Hours saved": (
        "An estimate: the trust's duration for each requirement that transferred training meets, unless the training "
        f"was repeated. Training without a duration is assumed to take {ASSUMED_MINUTES} minutes."
    ),
    "Repeated although still valid": (
        f"Transferred training that was done again within {INDUCTION_DAYS} days of the first day, while it had more "
        f"than {RENEWAL_DAYS} days left. A renewal closer to the expiry date does not count."
    ),
}
PLACEMENT_NOTE: Final = "On placement: the employer's training arrives on the first day, so they may need less."


def describe_need(need: NeededTraining) -> str:
    """Return a needed requirement with the reason, or with the day on which it was met."""
    return f"{need.title} ({f'done on {need.done_on:%d/%m/%Y}' if need.done_on else GAPS[need.gap]})"


def list_figures(report: StartersReport) -> list[tuple[str, str]]:
    """Return the headline figures. Their labels are the keys of ``DEFINITIONS``."""
    figures = report.figures
    share = "" if figures.percent is None else f" ({figures.percent:g}%)"
    are_all_unassigned = report.requirements.uses_lms and figures.starters and not figures.with_requirements
    is_waiting = report.requirements.is_lms_unread or are_all_unassigned
    no_share = "Not known yet" if is_waiting else "Nobody to count"
    values = (
        f"{figures.starters:,}",
        f"{figures.fully_trained:,} of {figures.with_requirements:,}{share}" if share else no_share,
        f"{figures.records_transferred:,}",
        "Not known yet" if is_waiting or figures.hours_saved is None else f"{figures.hours_saved:,.1f} (estimate)",
        f"{figures.repeated:,}",
    )
    return list(zip(DEFINITIONS, values, strict=True))


def list_caveats(report: StartersReport) -> list[str]:
    """Return what a reader of the figures needs to know."""
    figures = report.figures
    gap_note = report.post_gaps.describe()
    untimed = "; ".join(figures.without_duration)
    caveats = (
        (report.requirements.warning, report.requirements.warning),
        (report.requirements.uses_lms, "Training that the LMS has not yet assigned to a starter is not listed."),
        (gap_note, gap_note),
        (figures.to_start, f"Yet to start: {figures.to_start:,}. Their figures are a forecast."),
        (figures.left, f"Left since, and still counted: {figures.left:,}."),
        (
            figures.post_unknown,
            f"Left with no record of their post, so not in the day-one or hours figures: {figures.post_unknown:,}.",
        ),
        (
            figures.without_duration,
            f"Hours saved assumes {ASSUMED_MINUTES} minutes each, because no duration is set, for: {untimed}.",
        ),
    )
    return [sentence for applies, sentence in caveats if applies]


def build_sheets(report: StartersReport, *, has_people: bool) -> list[Sheet]:
    """Return the sheets of the download. The first is also the CSV: the people, or else the subjects."""
    totals = [_build_subjects_sheet(report), _build_figures_sheet(report)]
    first, *others = [_build_people_sheet(report), _build_training_sheet(report), *totals] if has_people else totals
    return [report.requirements.mark_table(first), *others]


def _build_people_sheet(report: StartersReport) -> Sheet:
    """One column for each requirement, so that a filter gives a course's list."""
    people = [*report.starters, *report.undated]
    titles = sorted(
        {need.title for person in people for need in person.needed}.union(*(person.met for person in people))
    )
    headings = (
        "Start date", "Name", "Email", "Person ID", "Employee number", "Organisation", "Staff group", "Job role",
        "Manager", "Manager's email", "Account", "Still needs", "Note", *titles,
    )  # fmt: skip
    rows = [_to_row(person, titles, person.starts_on, "") for person in report.starters]
    for person in report.undated:
        note = f"Expected on {person.starts_on:%d/%m/%Y}, but not hired" if person.starts_on else "No start date in ESR"
        rows.append(_to_row(person, titles, None, note))
    return Sheet("Starters", headings, rows)


def _to_row(person: Starter, titles: list[str], starts_on: date | None, note: str) -> list[Any]:
    needs = {need.title: "Done since" if need.done_on else f"Needed: {GAPS[need.gap]}" for need in person.needed}
    needs |= dict.fromkeys(person.met, "Valid")
    awaits_training = person.kind == "placement" and person.account == "on_first_day"
    return [
        starts_on, person.name, person.email, person.person_id, person.employee_number, person.organisation,
        person.staff_group, person.job_role, person.manager_name or person.manager_person_id, person.manager_email,
        ACCOUNTS[person.account], sum(not need.done_on for need in person.needed),
        PLACEMENT_NOTE if awaits_training else note, *(needs.get(title, "") for title in titles),
    ]  # fmt: skip


def _build_training_sheet(report: StartersReport) -> Sheet:
    rows = [
        (
            person.name, person.person_id, item.title, item.achieved_on, item.expires_on, RESULTS[item.result],
            item.repeated_on,
        )
        for person in (*report.starters, *report.undated)
        for item in person.brought
    ]  # fmt: skip
    headings = ("Name", "Person ID", "Training", "Achieved on", "Expires on", "Result", "Repeated on")
    return Sheet("Training brought", headings, rows)


def _build_subjects_sheet(report: StartersReport) -> Sheet:
    days = [total for total in report.days if total.to_book and total.day >= report.today]
    headings = (
        "Training", "Required of", "Valid on day one", "Needed on day one", "Transferred", "Hours saved (estimate)",
        "Places to book", *(f"To book, starting {total.day:%d/%m/%Y}" for total in days),
    )  # fmt: skip
    rows = [
        (
            row.title, row.required, row.met, row.needed, row.transferred, row.hours_saved, row.to_book,
            *(total.to_book.get(row.title, 0) for total in days),
        )
        for row in report.subjects
    ]  # fmt: skip
    return Sheet("By subject", headings, rows)


def _build_figures_sheet(report: StartersReport) -> Sheet:
    rows = [
        ("Period", f"{report.first:%d/%m/%Y} to {report.last:%d/%m/%Y}", f"As known on {report.today:%d/%m/%Y}."),
        *((label, value, DEFINITIONS[label]) for label, value in list_figures(report)),
        *(("Note", "", caveat) for caveat in list_caveats(report)),
    ]
    return Sheet("Figures", ("Figure", "Value", "Definition"), rows)
