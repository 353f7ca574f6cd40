"""Two trusts use one site without an agreement, and each leaves the other's accounts and training alone."""

import pytest

from tests.acceptance.trust import FIRE
from tests.support.acceptance.decisions import list_issues
from tests.support.cli import run_cli


@pytest.mark.own_bridge
def test_trusts_without_an_agreement_stay_apart(trust):
    other = trust.add_trust("902")
    ours, theirs, day = trust.employ(), other.employ(), trust.ago(5)
    trust.run_nights()
    (warning,) = trust.run("check", "--json")["warnings"]
    assert "without an agreement" in warning["text"]

    before = trust.lms.accounts()
    their_account = trust.lms.account(other.account(theirs)).id
    result = run_cli("accounts", "link", trust.folder, ours, their_account, "--trust", "901", "--why", "a slip", code=2)
    assert "belongs to trust 902" in result.output

    export = trust.folder / trust.vpd / "from-lms" / "everyone.csv"
    export.parent.mkdir(exist_ok=True)
    rows = [f"r{person},{owner.account(person)},FIRE,{day},,," for owner, person in ((trust, ours), (other, theirs))]
    header = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
    export.write_text("\n".join((header, *rows, "")), encoding="utf-8")
    trust.run_nights()
    (file,) = [file for file in trust.report["trusts"][trust.vpd]["files"] if file["name"] == export.name]
    assert (list_issues(trust), file["adds_up"], file["accounted"]["ignored"]) == ({}, True, 1)

    trust.run_nights()
    assert (trust.esr.days(ours, FIRE), other.esr.days(theirs, FIRE)) == ([day], [])
    assert trust.lms.accounts() == before
