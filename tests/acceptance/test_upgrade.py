"""Data in stored format 2 gains provenance, nothing is sent again, and earlier merges get their training."""

import asyncio

import pytest

from tests.acceptance import earlier_release
from tests.acceptance.earlier_release import (
    APPLICANT,
    CORRECTED,
    CORRECTED_AGE,
    DELETED,
    ECHOED,
    ECHOED_UNREAD,
    FIRST_AGE,
    HIRED_APPLICANT,
    LEAVER,
    MERGED,
    ORDINARY,
    OWN_AGE,
    VOLUNTEER,
)
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account, add_years, open_trust


@pytest.fixture
def upgraded(request, tmp_path, without_template):
    with open_trust(tmp_path, simulated=True) as trust:
        trust.settings |= {"defaults": "0.4", "on_removal": "report"}
        asyncio.run(earlier_release.load_bridge(trust.folder, request.param))
        earlier_release.load_simulators(trust, request.param)
        yield trust


def read_training(totara):
    """Return Totara's rows, except for the person whose correction the earlier release left undone."""
    rows = [*totara.completions("FIRE"), *totara.history("FIRE"), *totara.completions("RESUS"), *totara.evidence()]
    return [row for row in rows if row.get("user_idnumber") != account(CORRECTED)]


@pytest.mark.parametrize("upgraded", ["corrections"], indirect=True)
def test_upgrade_sends_nothing_and_later_corrections_follow_the_old_records(upgraded):
    trust, totara = upgraded, upgraded.lms.totara
    first, corrected, own = trust.ago(FIRST_AGE), trust.ago(CORRECTED_AGE), trust.ago(OWN_AGE)
    assert trust.esr.days(ECHOED, FIRE) == [corrected, first]
    before = read_training(totara)

    trust.run_nights(2)

    assert read_training(totara) == before
    assert trust.lms.completions(account(CORRECTED), "FIRE") == {corrected}
    assert trust.received_by_esr() == []
    assert trust.valid_until(DELETED, FIRE) is None
    listed = {(entry["person_id"], entry["code"]) for entry in trust.run("reconciliation list")}
    assert listed == {(ECHOED, "echoed-to-esr"), (ECHOED_UNREAD, "echoed-to-esr"), (DELETED, "copy-kept")}

    for person in (ECHOED, ECHOED_UNREAD):
        trust.lms.remove(account(person), "FIRE", first)
    trust.esr.edit(*trust.esr.elements(ORDINARY, FIRE), date_from=corrected)
    trust.lms.redate(account(ORDINARY), "RESUS", own, first)
    trust.run_nights(3)

    for person in (ECHOED, ECHOED_UNREAD, ORDINARY):
        assert trust.esr.days(person, FIRE) == [corrected]
        assert trust.lms.completions(account(person), "FIRE") == {corrected}
        assert trust.valid_until(person, FIRE) == add_years(corrected, 2)
    assert trust.esr.days(ORDINARY, RESUSCITATION) == [first]
    assert sorted(trust.received_by_esr()) == [("CORRECTION", first), ("WITHDRAWAL", None), ("WITHDRAWAL", None)]
    assert trust.people_needing_attention() == {DELETED}


@pytest.mark.parametrize("upgraded", ["leaver"], indirect=True)
def test_first_nights_leave_what_administrators_did_and_new_rules_reach_stored_people(upgraded, tmp_path):
    trust, lms = upgraded, upgraded.lms
    edited, reopened, deleted = account("9000001"), account(LEAVER), account("9000003")
    assert lms.account(reopened).suspended
    lms.edit_account(edited, firstname="Known-As", email="known.as@trust.example")
    lms.edit_account(reopened, suspended=False)
    lms.delete_account(deleted)
    before, emails = [lms.account(key) for key in (edited, reopened, deleted)], lms.emails()

    trust.run_nights(2)

    assert [lms.account(key) for key in (edited, reopened, deleted)] == before
    assert lms.emails() == emails
    # That release did not store the LMS's ids, so the deletion cannot be told from a loss and waits with the rest.
    assert [(hold["kind"], hold["count"]) for hold in trust.run("approvals list", "--json")["holds"]] == [
        ("repairs", 3)
    ]

    draft = tmp_path / "requirements.yaml"  # a rule for the top organisation
    draft.write_text("esr_requirements: ignored\nrules: [{subject: resuscitation, organisations: [500001]}]")
    trust.run("requirements import", draft, "--why", "agreed")
    check = trust.run("requirements check", "--json")
    assert check["rules"][0]["people"] == check["people"] > 0

    trust.run("requirements apply", "--why", "agreed")
    rows = trust.run("reports compliance", "--list", "all", "--format", "json")["rows"]
    assert [row["subject"] for row in rows] == ["resuscitation"] * check["people"]


@pytest.mark.parametrize("upgraded", ["merges"], indirect=True)
def test_people_merged_earlier_keep_their_open_account_and_get_the_other_records_training(upgraded):
    trust = upgraded
    trust.esr.accept_earlier_training()
    accounts = {person: trust.lms.account(account(person)) for pair in MERGED for person in pair}
    assert [[accounts[person].suspended for person in pair] for pair in MERGED] == [[True, False]] * 3
    fire, safeguarding = trust.ago(OWN_AGE), trust.ago(FIRST_AGE)
    resuscitation = trust.lms.certified_on(account(HIRED_APPLICANT), "RESUS")

    trust.run_nights(3)

    for earlier, current in MERGED:
        assert trust.lms.account(account(current)) == accounts[current]
        assert trust.lms.account(account(earlier)).suspended
        expected = [fire, None if earlier == VOLUNTEER else safeguarding, resuscitation]
        assert [trust.lms.certified_on(account(current), name) for name in ("FIRE", "SGA", "RESUS")] == expected
        in_esr = [trust.esr.days(current, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)]
        assert in_esr == [[day] if day else [] for day in expected]
        assert trust.lms.completions(account(earlier), "FIRE") == {fire}
        assert not trust.lms.evidence(account(current))
    assert trust.esr.days(APPLICANT, FIRE) == [fire]
    # Each current record already had its safeguarding and resuscitation.
    assert sorted(trust.received_by_esr()) == [("NEW", fire)] * 3
    assert trust.people_needing_attention() == set()


@pytest.mark.parametrize("upgraded", ["merges"], indirect=True)
def test_reopened_account_of_a_merged_record_waits_for_approval(upgraded):
    trust, key = upgraded, account(LEAVER)
    trust.esr.accept_earlier_training()
    trust.lms.edit_account(key, suspended=False)
    before = trust.lms.account(key)

    trust.run_nights(2)
    assert trust.lms.account(key) == before

    holds = {hold["id"]: hold["checksum"] for hold in trust.run("approvals list", "--json")["holds"]}
    assert holds.keys() == {"repairs", "assignment-removals"}
    trust.run("approvals approve", "repairs", "--checksum", holds["repairs"], "--why", "a duplicate", "--json")
    trust.run_nights()
    assert (trust.lms.account(key).suspended, trust.lms.account(key).username) == (True, key)
