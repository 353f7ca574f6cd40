"""Which remote file names are safe to use as local file names."""

import os
from pathlib import PurePosixPath

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.network.transport.names import MAX_NAME_BYTES, create_name_filter, decode_name, is_safe


@pytest.mark.parametrize(
    "name",
    [
        "",
        ".",
        "..",
        "../A.DAT",
        "/etc/passwd",
        "a/b.DAT",
        "a\\b.DAT",
        ".hidden.DAT",
        "A.DAT.part",
        "A.DAT.PART",
        "A.DAT.tmp",
        "export.csv.filepart",
        "Export.csv.CRDOWNLOAD",
        "~$register.xlsx",
        "Thumbs.db",
        "THUMBS.DB",
        "desktop.ini",
        "A\n.DAT",
        "A\x00.DAT",
        "A\r\nDELE B.DAT",
        "A\u202eTAD.DAT",
        "é" * 101,
    ],
)
def test_name_that_could_escape_hide_or_mislead_is_rejected(name: str) -> None:
    assert not create_name_filter("*")(name)


@pytest.mark.parametrize(
    "name", ["CS_999_CST_CSF_20260302_00000001.DAT", "a b.dat", "Zoë.csv", "part.csv", "a~$b.csv", "x" * MAX_NAME_BYTES]
)
def test_ordinary_name_is_accepted(name: str) -> None:
    assert create_name_filter("*")(name)


@pytest.mark.parametrize(
    ("pattern", "name", "wanted"),
    [
        ("*.DAT", "a.dat", True),
        ("*.dat", "A.DAT", True),
        ("*.DAT", "a.dat.txt", False),
        ("CS_999_*_CS[FC]_*", "cs_999_cst_csf_1", True),
        ("CS_999_*_CS[FC]_*", "cs_999_cst_cmc_1", False),
        ("A?.DAT", "AB.DAT", True),
        ("A?.DAT", "ABC.DAT", False),
    ],
)
def test_pattern_is_case_insensitive(pattern: str, name: str, wanted: bool) -> None:
    assert create_name_filter(pattern)(name) is wanted


@given(st.text(max_size=300))
def test_a_safe_name_is_one_visible_part_of_a_path(name: str) -> None:
    if is_safe(name):
        assert PurePosixPath("folder", name).parts == ("folder", name)
        assert name[0] != "."
        assert len(os.fsencode(f".collecting.{name}.part")) <= 255


@given(st.binary(max_size=300))
def test_name_bytes_round_trip_or_decode_to_empty(raw: bytes) -> None:
    name = decode_name(raw)
    assert name.encode() == raw or name == ""
    assert decode_name(os.fsdecode(raw)) == name
