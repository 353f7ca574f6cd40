"""Writes a subject access export as a file. The pages, the route and the command all give these bytes."""

import json
from datetime import datetime
from typing import Any, Final, assert_never

from jinja2 import Environment
from starlette.responses import Response

from services.console import subject_access
from services.console.web.downloads import attachment_headers
from services.console.web.formatting import explain_code_field
from services.console.web.pages.privacy.export_summary import summarise_for_person
from shared.config import TrustConfig
from shared.contracts.administration.console import ExportFormat
from shared.formats.spreadsheets import write_csv

COLUMNS: Final = ("service", "part", "row", "name", "value")
SERVICE_TITLES: Final = {
    "people": "Person",
    "competency": "Learning",
    "outbound": "Data for the LMS and ESR",
    "confirmations": "ESR confirmations",
    "ingest": "Files",
    "console": "Failed records and the tables for reports",
}
"""Section titles for each service, in words meant for the data subject."""
MEDIA_TYPES: Final[dict[ExportFormat, str]] = {"json": "application/json", "csv": "text/csv", "html": "text/html"}


def create_download(export: dict[str, Any], form: ExportFormat, trust: TrustConfig, templates: Environment) -> Response:
    """Return the export as a file to download."""
    match form:
        case "json":
            content = json.dumps(export, indent=2, ensure_ascii=False).encode() + b"\n"
        case "csv":
            content = write_csv([COLUMNS, *subject_access.iter_values(export)])
        case "html":
            content = (
                templates.get_template("privacy/download.html")
                .render(trust=trust, file=display_export(export))
                .encode()
            )
        case _:
            assert_never(form)
    name = subject_access.make_file_name(export, form, datetime.fromisoformat(export["made_at"]))
    return Response(content, media_type=MEDIA_TYPES[form], headers=attachment_headers(name))


def display_export(export: dict[str, Any]) -> dict[str, Any]:
    """Return the export with its summary, and each row as a list of name, value and, for a code, its meaning."""
    services = []
    for part in export["services"]:
        service = part["service"]
        sections = [_display_section(service, section) for section in part["sections"]]
        services.append({"title": SERVICE_TITLES[service], "sections": sections})
    return export | {"services": services, "summary": summarise_for_person(export)}


def _display_section(service: str, section: dict[str, Any]) -> dict[str, Any]:
    rows = []
    for row in section["rows"]:
        fields = subject_access.flatten(row)
        rows.append([(name, value, explain_code_field(service, name, value)) for name, value in fields])
    return section | {"rows": rows}
