"""What the bridge says of the problems that the plugin reports."""

import msgspec
import pytest

from shared.contracts.attention.declaration import Category, Owner
from shared.contracts.attention.issues import IssueKind
from shared.lms.products.moodle.plugin.health import describe_site
from shared.lms.products.moodle.plugin.responses import Site

SETTINGS = {
    "activity-once": "Course completion",
    "activity-closed": "Restrict access",
    "certificate-open": "Restrict access",
}


def describe(code, **keys):
    reported = {"code": code, "course": "FIRE", "used": True, "count": 1, "detail": "", **keys}
    site = {"protocol": 9, "timezone": "", "maxvariables": 1000, "lacks": [], "fields": [], "courses": []}
    site |= {"reminds": True, "problems": [reported]}
    (problem,) = describe_site(msgspec.convert(site, Site)).problems
    return problem


@pytest.mark.parametrize(("code", "setting"), SETTINGS.items())
def test_course_that_cannot_be_renewed_is_named_with_its_activity_and_setting(code, setting):
    problem = describe(code, detail="Part {1}\0\x1b")
    assert all(words in problem.sentence for words in ("'FIRE'", "'Part {1}  '", setting))
    assert problem.unrenewable == "FIRE"
    kind = IssueKind.LMS_UNHEALTHY
    assert (kind.get_category(code), kind.get_owner(code)) == (Category.TASK, Owner.LEARNING)


@pytest.mark.parametrize(("code", "course"), [("criteria-recur", "FIRE"), ("enrolment-off", ""), ("newer", "")])
def test_only_some_problems_make_a_course_unrenewable(code, course):
    assert describe(code).unrenewable == course
