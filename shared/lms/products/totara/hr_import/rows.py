"""Builds the rows of HR Import files, using Totara's column names."""

import csv
import io
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final

from shared.lms.products.totara.rules import is_iso_date
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import Account, Candidate, HierarchyItem, JobAssignment

Row = dict[str, str]
"""A row's values by column name, excluding ``timemodified``."""

USER_COLUMNS: Final = (
    "idnumber", "timemodified", "username", "deleted", "firstname", "lastname", "middlename", "email", "auth",
)  # fmt: skip
JOB_COLUMNS: Final = (
    "idnumber", "useridnumber", "timemodified", "deleted", "fullname", "startdate", "enddate", "orgidnumber",
    "posidnumber", "manageridnumber",
)  # fmt: skip
ITEM_COLUMNS: Final = ("idnumber", "fullname", "frameworkidnumber", "parentidnumber", "timemodified", "deleted")

#: A ``timemodified`` value that forces a row to be applied regardless of the LMS's own modification time.
FORCED: Final = "0"

_STRFTIME: Final = {"d/m/Y": "%d/%m/%Y", "m/d/Y": "%m/%d/%Y", "Y-m-d": "%Y-%m-%d"}


def account_row(account: Account, settings: HrImportSettings) -> Row:
    """Build the row that creates, updates or suspends an account.

    If the site suspends through the ``deleted`` column, any non-deleted row reactivates the account. If it uses the
    ``suspended`` column, that is left empty for active accounts, to preserve suspensions made by an administrator.
    """
    if account.suspended and settings.delete_mode == "suspend":
        return suspended_row(account.idnumber)
    row = {
        "idnumber": account.idnumber,
        "username": account.username,
        "deleted": "0",
        "firstname": account.first_name,
        "lastname": account.last_name,
        "middlename": account.middle_names,
        "email": account.email,
        "auth": account.auth,
    }
    if settings.delete_mode == "keep":
        row["suspended"] = "1" if account.suspended else ""
    for profile_field in account.fields:
        row[f"customfield_{profile_field.name}"] = (
            format_date(profile_field.value, settings) if profile_field.kind == "date" else profile_field.value
        )
    return row


def list_kept_cells(account: Account, current: Candidate, columns: Sequence[str], settings: HrImportSettings) -> Row:
    """Return the LMS's own values for the columns without a source, for a site where an empty cell erases."""
    cells = {}
    if "middle_names" in account.unknown:
        cells["middlename"] = current.middle_names or ""
    known = {item.name for item in account.known_fields}
    texts = {item.name for item in account.fields if item.kind != "date"}
    for name, value in current.fields.items():
        column = f"customfield_{name}"
        if column in columns and name not in known:
            is_date = name not in texts and is_iso_date(value)
            cells[column] = format_date(value, settings) if is_date else value
    return cells


def suspended_row(idnumber: str) -> Row:
    """Return a row that suspends a user through ``deleted``. HR Import ignores its other columns."""
    return {"idnumber": idnumber, "deleted": "1"}


def job_row(job: JobAssignment, settings: HrImportSettings, *, removed: bool = False, managed: bool = True) -> Row:
    """Return a job assignment's row, including the manager if ``managed`` is true."""
    if removed:
        return {"idnumber": job.idnumber, "useridnumber": job.account, "deleted": "1"}
    row = {
        "idnumber": job.idnumber,
        "useridnumber": job.account,
        "deleted": "0",
        "fullname": job.full_name,
        "startdate": format_date(job.start, settings),
        "enddate": format_date(job.end, settings),
        "orgidnumber": job.organisation,
        "posidnumber": job.position,
    }
    if managed and job.manager:
        row |= {"manageridnumber": job.manager, manager_job_column(settings): job.manager_job}
    return row


def item_row(item: HierarchyItem, framework: str) -> Row:
    """Build the row for an organisation or position."""
    return {
        "idnumber": item.idnumber,
        "fullname": item.full_name,
        "frameworkidnumber": framework,
        "parentidnumber": item.parent,
        "deleted": "0",
    }


def manager_job_column(settings: HrImportSettings) -> str:
    """Return the name of the manager's job column for this version. The other name is silently ignored."""
    return "managerjaidnumber" if settings.totara_version >= 13 else "managerjobassignmentidnumber"


def user_columns(rows: Iterable[Mapping[str, str]], settings: HrImportSettings) -> list[str]:
    """Return the header of ``user.csv``.

    HR Import rejects the whole file if any column enabled on the site is missing.
    """
    columns = list(USER_COLUMNS)
    if settings.delete_mode == "keep":
        columns.append("suspended")
    columns += settings.columns
    for row in rows:
        columns += row
    return list(dict.fromkeys(columns))


def job_columns(settings: HrImportSettings) -> list[str]:
    """Return the header of ``jobassignment.csv``."""
    return [*JOB_COLUMNS, manager_job_column(settings)]


def is_encodable(row: Mapping[str, str], settings: HrImportSettings) -> bool:
    """Whether a row fits the source's encoding. HR Import silently drops other characters."""
    try:
        "".join(row.values()).encode(settings.encoding)
    except UnicodeEncodeError:
        return False
    return True


def render_csv(columns: Sequence[str], rows: Iterable[Mapping[str, str]], settings: HrImportSettings) -> bytes:
    """Render a CSV file. Columns missing from a row are empty."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, delimiter=settings.delimiter, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows([row.get(column, "") for column in columns] for row in rows)
    return text.getvalue().encode(settings.encoding)


def format_date(iso: str, settings: HrImportSettings) -> str:
    """Convert an ISO date to the site's date format. An empty value stays empty."""
    return date.fromisoformat(iso).strftime(_STRFTIME[settings.date_format]) if iso else ""
