"""Which raw files an export leaves out."""

import gzip
import io

import openpyxl
import pytest

from esrbridge.moving.erased_files import CHUNK_BYTES, ErasedMentions
from services.people.posts import numbers
from shared.platform.erasure import history

ERASED = ErasedMentions(
    "991",
    frozenset({"7700001", "n-v-1"}),
    frozenset({history.make_digest("991", "7700002")}),
    frozenset({numbers.make_digest("991", "27700003")}),
)


def make_workbook(value):
    workbook, content = openpyxl.Workbook(), io.BytesIO()
    workbook.active.append(["a name", value])
    workbook.save(content)
    return content.getvalue()


CASES = {
    "person ID": (b"PRA~7700001~Mockley", True),
    "fixed widths": (b"PRA000770000120260301", True),
    "LMS key": (b"991-7700001,FIRE", True),
    "restored erasure": (b"PRA~7700002~Mockley", True),
    "assignment number": (b"0027700003-2,Ward 1", True),
    "UTF-16": ("27700003,Ward 1".encode("utf-16"), True),
    "across chunks": (b" " * (CHUNK_BYTES - 3) + b"7700001", True),
    "workbook": (make_workbook(27700003), True),
    "non-staff key": (b"991-N-V-1,FIRE", True),
    "compressed": (gzip.compress(bytes(range(256))), True),
    "damaged workbook": (make_workbook(1)[:-50], True),
    "others": (b"PRA~7700004~27700004~991-N-V-12~V-1\r\n", False),
    "others' workbook": (make_workbook(27700004), False),
}


@pytest.mark.parametrize(("content", "is_left_out"), CASES.values(), ids=CASES)
def test_a_file_is_searched_for_erased_people(tmp_path, content, is_left_out):
    (tmp_path / "file").write_bytes(content)
    assert ERASED.may_be_in(tmp_path / "file", is_non_staff_list=False) == is_left_out
    assert not ErasedMentions("991", *[frozenset()] * 3).may_be_in(tmp_path / "file", is_non_staff_list=False)
