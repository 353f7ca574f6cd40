"""Advice about people."""

from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import FIRE
from tests.advice.case import WHY
from tests.advice.table import row


@row(IssueKind.DUPLICATES)
def namesakes(case, trust):
    (person,) = case.go_live()
    namesake = trust.esr.add_likely_duplicate(person)
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    case.expect("Decide whether they are the same person.")

    trust.run("people different", person, namesake, *WHY, "--json")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(30))
    case.assert_trained(namesake, FIRE)
