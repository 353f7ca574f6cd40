"""Declares the tables with personal data, for subject access and erasure."""

from sqlalchemy import Table

from shared.platform.subject_access import PersonalDataTable, by_person


def declare_by_person(
    table: Table, description: str, retention: str, excluded: tuple[str, ...] = ()
) -> PersonalDataTable:
    """Return the declaration of a table in which each row has the ID of the person it is about."""
    return PersonalDataTable(table, description, retention, by_person(table), excluded)
