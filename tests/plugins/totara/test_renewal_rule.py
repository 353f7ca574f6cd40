"""The simulator's rule for renewals, against the table of ``renewal_rule_test.php``."""

from datetime import date

from sandbox.totara.plugin.renewal_rule import LastTraining
from tests.plugins.cases import for_each_case


@for_each_case("totara_renewals", "renews")
def test_renews(case):
    last, expires, work = (date.fromisoformat(case[name][:10]) for name in ("last", "expires", "work"))
    training = LastTraining(last, expires, date.fromisoformat(case["own"]) if case["own"] else None)
    assert training.is_renewed_by(work, case["basis"]) == case["expected"]
