"""Totara is told why training is withdrawn, so that it can tell the learner."""

import pytest

from tests.acceptance.trust import FIRE, LOCAL, account

pytestmark = pytest.mark.own_bridge


def list_reasons(trust, person):
    if trust.lms.is_real:
        query = "SELECT reason FROM {local_esrbridge_reason} WHERE CONCAT('#', userid) = :'user'"
        rows = trust.lms.select(query, user=trust.lms.account(account(person)).id)
    else:
        rows = trust.lms._find("plugin_reason", user=account(person))
    return [row["reason"] for row in rows]


def test_each_withdrawal_has_its_reason(trust):
    people = {reason: trust.employ() for reason in ("ended", "removed", "corrected")}
    elements = {reason: trust.esr.add(person, FIRE, trust.ago(200)) for reason, person in people.items()}
    unmapped = trust.employ()
    evidence = trust.esr.add(unmapped, LOCAL, trust.ago(200), trust.ago(-300))
    trust.run_nights()
    assert ["|" in item.name for item in trust.lms.evidence(account(unmapped))] == [False]

    trust.esr.edit(elements["ended"], date_to=trust.ago(120))
    trust.esr.delete(elements["removed"])
    trust.esr.edit(elements["corrected"], date_from=trust.ago(230))
    trust.esr.delete(evidence)
    trust.run_nights()

    assert [list_reasons(trust, person) for person in people.values()] == [[reason] for reason in people]
    assert list_reasons(trust, unmapped) == ["removed"]
