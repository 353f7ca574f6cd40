"""Lists and writes every generated file: the reference in ``docs/``, and the alert rules."""

import json
from pathlib import Path
from typing import Final

from esrbridge.settings.schema import render_schema
from tools.reference import event_pages
from tools.reference.alerts import render_alert_rules, render_runbook
from tools.reference.asyncapi import asyncapi
from tools.reference.cli_page import render_cli
from tools.reference.codes import as_markdown
from tools.reference.file_formats import as_document
from tools.reference.http_page import render_http
from tools.reference.metrics_page import render_metrics
from tools.reference.openapi import build_documents
from tools.reference.queues_page import render_queues
from tools.reference.settings_page import render_settings
from tools.reference.warehouse_pages import render_feed, render_tables

GENERATED_FOLDERS: Final = ("reference/events", "openapi")
"""The folders that hold nothing but generated files."""


def render_all() -> dict[str, str]:
    """Return the content of each generated file, keyed by its path relative to ``docs/``."""
    openapi = build_documents()
    return {
        "reference/cli.md": render_cli(),
        "reference/settings.md": render_settings(),
        "bridge.schema.json": render_schema(),
        "reference/metrics.md": render_metrics(),
        "reference/tables.md": render_tables(),
        "reference/feed.md": render_feed(),
        "reference/queues.md": render_queues(),
        "reference/http.md": render_http(openapi),
        "reference/codes.md": as_markdown(),
        "runbook.md": render_runbook(),
        "../deploy/monitoring/attention.rules.yml": render_alert_rules(),
        "reference/file-formats.md": as_document(),
        "asyncapi.json": _to_json(asyncapi()),
        **{f"openapi/{name}.json": _to_json(document) for name, document in openapi.items()},
        **{f"reference/events/{name}": text for name, text in event_pages.render_pages().items()},
    }


def write_all(docs: Path) -> None:
    """Write the generated files, and delete those of removed events and documents."""
    pages = {docs / name: text for name, text in render_all().items()}
    for folder in GENERATED_FOLDERS:
        (docs / folder).mkdir(parents=True, exist_ok=True)
        for path in set((docs / folder).iterdir()) - pages.keys():
            path.unlink()
    for path, text in pages.items():
        path.write_text(text, encoding="utf-8")


def _to_json(document: object) -> str:
    return json.dumps(document, indent=2) + "\n"
