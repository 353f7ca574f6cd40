"""Names the layout of a report that lacks a needed column, and says what to export instead."""

import re
from typing import Final

from shared.esr.reports.across import Subject, are_activities, find_subjects
from shared.esr.reports.columns import EVERY_SUBJECT, ColumnChoice, ReportType
from shared.esr.reports.heading_rows import describe_people_across
from shared.esr.reports.lms_vocabulary import rank_lms_facts
from shared.esr.reports.tables import ReportTable

DATES_ACROSS_CHOICE: Final = f'"achieved={EVERY_SUBJECT}"'
"""The choice that reads unlabelled dates under each subject as those of the training."""
_FIGURES: Final = re.compile(r"%|\b(percent\w*|(head ?)?count|totals?|fte|wte|number of)\b", re.IGNORECASE)


def explain_impossible_layout(table: ReportTable, report: ReportType, choice: ColumnChoice) -> str:
    """Return why no choice of single columns can read a table, or nothing."""
    people_across = describe_people_across([*table.titles, *table.heading_rows, *table.top], report)
    if people_across and choice.keys().isdisjoint(report.identifiers):
        return people_across
    has_subject_column = any(choice.get(name, EVERY_SUBJECT) != EVERY_SUBJECT for name in report.subject_facts)
    subjects = [] if has_subject_column else find_subjects(table, report)
    if not subjects or (choice.get("achieved") == EVERY_SUBJECT and not are_activities(subjects)):
        return ""
    return _explain_subjects_across(subjects, report)


def names_impossible_layout(problem: str) -> bool:
    """Return whether a problem is one that ``explain_impossible_layout`` gives."""
    return " across the top" in problem


def explain_missing_columns(table: ReportTable, report: ReportType, choice: ColumnChoice) -> str:
    """Return what kind of report this seems to be, if that explains a missing column."""
    headings = [column.heading for column in table.columns]
    has_identifier = not choice.keys().isdisjoint(report.identifiers)
    if not has_identifier and any(map(_names_person, headings)):
        advice = f"If the report has no {report.identifier_label}, add one and export it again"
        return f"a name does not identify anyone. {advice}"
    if not has_identifier and any(map(_FIGURES.search, headings)):
        return f"this seems to be a summary, with figures for groups of people. {report.export_advice}"
    if not has_identifier and "achieved" in choice:
        return f"this seems to be one learner's record, because no column says whose it is. {report.export_advice}"
    if "achieved" not in choice and not choice.keys().isdisjoint({"expires", "due"}):
        return f"this seems to list when training expires or is due, and not when it was done. {report.export_advice}"
    if has_identifier and report.subject and choice.keys().isdisjoint({"achieved", *report.subject_facts}):
        return f"this seems to be a list of people, without their training. {report.export_advice}"
    return ""


def _explain_subjects_across(subjects: list[Subject], report: ReportType) -> str:
    if are_activities(subjects):
        return f"the report has one course's activities across the top. {report.export_advice}"
    layout = f"the report has {report.subject}s across the top, such as {subjects[0].name!r}"
    if not any(subject.has_unlabelled_dates for subject in subjects):
        return f"{layout}, and does not give the dates of the training. {report.export_advice}"
    return (
        f"{layout}, and does not say whether its dates are those of the training or of its expiry. "
        f"{report.export_advice}. If they are the dates of the training, choose {DATES_ACROSS_CHOICE} instead"
    )


def _names_person(heading: str) -> bool:
    return not rank_lms_facts(heading).keys().isdisjoint({"full_name", "last_name"})
