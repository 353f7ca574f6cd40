"""The simulator's names of evidence, against the table of ``evidence_name_test.php``."""

from sandbox.totara.plugin.writes import shorten_name
from tests.plugins.cases import for_each_case


@for_each_case("totara_evidence_names", "titles")
def test_title(case):
    assert shorten_name(case["name"]) == case["expected"]
