"""A report's row that moves to another ID number has not gone, even if the old one is only missed a night later."""

import pytest

from services.competency.training.translation.lms_records import NAMED_AS, read_lms_records
from shared.facts import Fact, Version


def make_row(file_no, status, name):
    data = {"user_idnumber": "901-1", "certification_idnumber": "FIRE", "status": status, NAMED_AS: name}
    return Fact("901", "certification", name, "", "1", Version("report.csv", file_no, 2), data)


@pytest.mark.parametrize(("missing", "expected"), [("", "assigned"), ("number", "gone")])
def test_only_the_latest_name_can_go(missing, expected):
    rows = read_lms_records([make_row(1, "assigned", "number"), make_row(2, "gone", missing)]).rows
    assert rows[-1][1].status == expected
