"""Advice about the nightly check of the LMS."""

from unittest.mock import patch

from services.outbound.store.reconciliation.run_store import MAX_FAILURES
from shared.contracts.attention.issues import IssueKind
from shared.errors import LmsUnavailableError
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from tests.acceptance.trust import FIRE
from tests.advice.case import WHY
from tests.advice.steps import decide, execute
from tests.advice.table import row


@row(IssueKind.REPAIRS, verdict="approve")
@row(IssueKind.REPAIRS, verdict="reject")
def many_accounts_were_edited(case, trust, verdict):
    trust.settings["reconciliation"] = {"max_changes_always": 1}
    people = case.go_live(3)
    for person in people:
        trust.lms.edit_account(trust.account(person), last_name="Edited")
    trust.run_nights()
    case.expect("Then approve or reject the repairs.", runbook="Rejecting them leaves the LMS as it is")

    decide(trust, verdict, "repairs")
    trust.run_nights()
    for person in people:
        expected = trust.esr.details(person)["last_name"] if verdict == "approve" else "Edited"
        assert trust.lms.account(trust.account(person)).last_name == expected


@row(IssueKind.DIFFERENCES, action="repair")
@row(IssueKind.DIFFERENCES, action="accept")
def copy_was_removed_from_the_lms(case, trust, action):
    (person,) = case.go_live()
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    trust.lms.remove(trust.account(person), "FIRE", trust.ago(30))
    trust.run_nights()
    case.expect("Follow the advice for each one, then repair or accept it.")

    (difference,) = trust.run("reconciliation list", "--json")
    trust.run(f"reconciliation {action}", difference["id"], *WHY, "--json")
    trust.run_nights()
    assert trust.esr.days(person, FIRE) == [trust.ago(30)]
    assert trust.lms.certified_on(trust.account(person), "FIRE") == (trust.ago(30) if action == "repair" else None)


@row(IssueKind.LMS_UNCHECKED, own_bridge=True)
def listing_keeps_failing(case, trust):
    (person,) = case.go_live()
    trust.lms.edit_account(trust.account(person), last_name="Edited")
    with patch.object(TotaraPlugin, "list_training", side_effect=LmsUnavailableError("the connection was lost")):
        trust.run_nights()
        # The pauses between attempts are timed on the database's clock, which a story cannot move.
        execute(trust, f"UPDATE outbound.reconciliations SET failures = {MAX_FAILURES} WHERE state = 'requested'")
        trust.run("once", "--json", code=None)
    case.expect("Fix the problem shown by the error code, then run `esrbridge reconciliation run`.")

    trust.run("reconciliation run", "--json")
    assert trust.lms.account(trust.account(person)).last_name == trust.esr.details(person)["last_name"]
