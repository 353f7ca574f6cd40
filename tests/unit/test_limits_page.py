"""The page of limits states the figures that the code has."""

import re
from pathlib import Path

import pytest

from esrbridge.moving.export_file import MAX_INDEX_BYTES
from services.console.web import context, uploads
from services.ingest.lms.api import MAX_LISTED_FAULTS
from shared.common.atomic_files import MAX_SMALL_FILE_BYTES, MOST_BYTES, read_small_file
from shared.common.counts import format_size
from shared.config import trust_section, validation_errors
from shared.contracts import base
from shared.contracts.feeds import ingest
from shared.contracts.lms.effects import TRY_EVENTS
from shared.contracts.operation import MAX_BODY_BYTES
from shared.esr.framing import MAX_PARTS
from shared.esr.lines import MAX_LINE_BYTES
from shared.formats.parsing import rows, tables, workbooks, yaml_reader
from shared.formats.parsing.xlsx import cells
from shared.lms.files.values import MAX_FIELD_LENGTH
from shared.network.limited_client import MAX_RESPONSE_BYTES
from shared.network.transport.names import MAX_NAME_BYTES
from shared.network.transport.port import MAX_LISTING_ENTRIES
from shared.platform.service import request_limits

PAGE = (Path(__file__).parents[2] / "docs/reference/limits.md").read_text("utf-8")
FIGURES = {
    "An uploaded file": [ingest.UPLOAD_FILE.max_body_bytes],
    "A spreadsheet of mappings": [uploads.MAX_SPREADSHEET_BYTES],
    "A form with a YAML file": [uploads.MAX_TEXT_FORM_BYTES],
    "Any form with a file": [uploads.MAX_FIELDS, uploads.MAX_UPLOAD_SECONDS // 60],
    "Any other form": [context.MAX_FORM_BYTES, context.MAX_FORM_FIELDS],
    "The events of a preview": [TRY_EVENTS.max_body_bytes],
    "Any other request's body": [MAX_BODY_BYTES],
    "JSON in a request": [request_limits.MAX_JSON_DEPTH, request_limits.MAX_JSON_VALUES],
    "A text field": [base.MAX_TEXT_CHARACTERS],
    "Invalid values": [base.MAX_ERRORS],
    "A batch of": [ingest.MAX_BATCH_RECORDS],
    "Errors in a batch": [MAX_LISTED_FAULTS],
    "An address": [request_limits.MAX_ADDRESS_BYTES],
    "YAML": [yaml_reader.MAX_DEPTH, yaml_reader.MAX_VALUES, yaml_reader.MAX_CHARACTERS],
    "A key or value": [yaml_reader.MAX_VALUE_CHARACTERS],
    "A trust's number of days": [trust_section.MAX_DAYS],
    "A trust's other numbers": [trust_section.MAX_NUMBER],
    "Errors in one trust's settings": [validation_errors.MAX_ERRORS],
    "A file of settings": [MAX_SMALL_FILE_BYTES],
    "A file in an inbound folder": [MOST_BYTES],
    "A line of an ESR file": [MAX_LINE_BYTES],
    "A record that line breaks": [MAX_PARTS],
    "A field of a completion": [MAX_FIELD_LENGTH],
    "The manifest": [MAX_INDEX_BYTES],
    "A table's columns": [tables.MAX_COLUMNS],
    "A row of text": [rows.MAX_ROW_BYTES, rows.MAX_VALUE_CHARACTERS],
    "A workbook ": [workbooks.MAX_FILE_BYTES, workbooks.MAX_UNPACKED_BYTES],
    "A sheet": [cells.MAX_ROWS, cells.MAX_CELLS, cells.MAX_MERGED_CELLS],
    "A workbook's text": [workbooks.MAX_TEXT_BYTES, workbooks.MAX_STORED_BYTES, workbooks.MAX_STORED_BYTES],
    "A workbook's row": [rows.MAX_ROW_BYTES],
    "A response from an LMS": [MAX_RESPONSE_BYTES],
    "A folder on an SFTP": [MAX_LISTING_ENTRIES],
    "A file there": [MOST_BYTES],
    "That file's name": [MAX_NAME_BYTES],
}
"""The numbers in each row's limit, by the row's first words."""
UNITS = {"": 1, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}


@pytest.mark.parametrize(("way_in", "figures"), FIGURES.items(), ids=FIGURES)
def test_the_page_has_the_figures_of_the_code(way_in, figures):
    (limit,) = re.findall(rf"^\| {way_in}[^|]*\|([^|]+)\|", PAGE, re.MULTILINE)
    stated = re.findall(r"(\d[\d,]*) (.iB)?", limit)
    assert [int(number.replace(",", "")) * UNITS[unit] for number, unit in stated] == figures


def test_the_chart_lets_the_largest_upload_through():
    values = (Path(__file__).parents[2] / "deploy/helm/esrbridge/values.yaml").read_text("utf-8")
    assert f"proxy-body-size: {ingest.MAX_UPLOAD_BYTES >> 20}m" in values


def test_a_small_file_is_read_no_further_than_its_limit(tmp_path):
    with (tmp_path / "secret").open("wb") as file:
        file.truncate(MOST_BYTES)
    with pytest.raises(OSError, match=f"larger than {format_size(MAX_SMALL_FILE_BYTES)}"):
        read_small_file(tmp_path / "secret")
