"""The rules of a merger: who may claim an old trust's account, and which training it has already."""

import pytest

from services.outbound.matching.matcher import Claimant, match_people
from services.outbound.model.copies import InheritedCopy
from services.outbound.model.mergers import NO_MERGER, find_partners
from shared.events import Person
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate
from tests.support.trust_settings import build_bridge_config

FERN = {"first_name": "Fern", "last_name": "Placeholder", "birth_date": "1990-02-01"}
ACCOUNT = Candidate("4", "901-1", "29900001", "Fern", "Placeholder", "fern@old.example", last_login="2026-03-01")


def match(former_state="employee", former_ni="", **changes):
    details = FERN | {"state": "employee", "employee_number": "31100007", "hire_date": "2026-04-01"} | changes
    former = (
        {"901-1": Person("1", former_state, employee_number="29900001", ni_number=former_ni, **FERN)}
        if former_state
        else {}
    )
    return match_people([Claimant("902-7", Person("7", **details))], [ACCOUNT], LinkSettings(), {}, former)["902-7"]


@pytest.mark.parametrize(
    ("former_state", "changes", "verdict"),
    [
        ("employee", {}, "link"),
        ("leaver", {"last_name": "Mockford", "previous_last_name": "Placeholder"}, "link"),
        ("applicant", {"state": "applicant"}, "link"),
        ("employee", {"state": "applicant"}, "ask"),
        ("employee", {"first_name": "Basil"}, "ask"),
        ("employee", {"birth_date": "1961-07-08"}, "new"),
        ("employee", {"state": "leaver"}, "new"),
        ("", {}, "new"),
        ("leaver", {"former_ni": "QQ000505A", "ni_number": "QQ999999B"}, "ask"),
        ("leaver", {"former_ni": "QQ000505A", "ni_number": "QQ000505A", "last_name": "Married"}, "link"),
        ("employee", {"ni_number": "QQ000505A"}, "ask"),
    ],
)
def test_old_trusts_record_is_the_evidence_for_its_account(former_state, changes, verdict):
    assert match(former_state, **changes).verdict == verdict


@pytest.mark.parametrize(
    ("url", "is_partner"), [("https://LMS.example/", True), ("https://another.example", False)], ids=["same", "other"]
)
def test_partners_must_use_the_same_site(url, is_partner):
    trusts = [
        {"vpd": vpd, "lms": {"driver": "sandbox", "url": site}, "agreements": [half | {"purpose": "merger"}]}
        for vpd, site, half in (
            ("901", "https://lms.example", {"trust": "902", "role": "old"}),
            ("902", url, {"trust": "901", "role": "new"}),
        )
    ]
    config = build_bridge_config({"trusts": trusts})
    assert [find_partners(config, vpd) != NO_MERGER for vpd in ("901", "902")] == [is_partner] * 2


@pytest.mark.parametrize(
    ("competence_id", "name", "day", "is_same"),
    [
        ("5", "Renamed", "2026-01-02", True),
        ("6", "902|LOCAL|Ward  induction|", "2026-01-02", True),
        ("6", "902|LOCAL|Theatre Induction|", "2026-01-02", False),
        ("5", "901|LOCAL|Ward Induction|", "2026-01-03", False),
    ],
)
def test_inherited_training_is_recognised_by_competence_and_day(competence_id, name, day, is_same):
    copy = InheritedCopy("5", "901|LOCAL|Ward Induction|", "", "2026-01-02")
    assert copy.is_copy_of({"competence_id": competence_id, "competence_name": name, "achieved_on": day}) is is_same
