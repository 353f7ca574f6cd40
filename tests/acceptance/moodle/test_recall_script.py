"""The plugin's command that removes a recall's completions from Moodle."""

import pytest

from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, train
from tests.acceptance.trust import account
from tests.support.acceptance.prior_learning import decide
from tests.support.cli import run_cli

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has the plugin's commands.")


def test_only_confirmed_approved_and_unexplained_completions_are_removed(trust, tmp_path):
    add_course(trust, "forum")
    (person,) = add_trained(trust, 1, "forum")
    first = trust.clock.today()
    second = go_to(trust, 340)
    train(trust, person, "forum")
    trust.run_nights()
    trust.run("completions recall open", "--course", COURSE, "--why", "false")
    unapproved = export_origins(trust, tmp_path / "unapproved.csv")
    decide(trust, "approve", hold="recall-1")
    approved = export_origins(trust, tmp_path / "approved.csv")
    vpd = account(person).partition("-")[0]

    trust.lms.remove_recalled(f"--trust={vpd}", f"--file={unapproved}", "--confirm")
    rewritten = tmp_path / "rewritten.csv"
    rewritten.write_text(approved.read_text().replace(str(second), f"{second:%d/%m/%Y}"))
    assert "spreadsheet" in trust.lms.remove_recalled(f"--trust={vpd}", f"--file={rewritten}", "--confirm")
    trust.lms.remove_recalled("--trust=999", f"--file={approved}", "--confirm")
    trust.lms.remove_recalled(f"--trust={vpd}", f"--file={approved}")
    assert trust.lms.completions(account(person), COURSE) == {first, second}

    trust.lms.remove_recalled(f"--trust={vpd}", f"--file={approved}", "--confirm")
    assert trust.lms.completions(account(person), COURSE) == {first}


def export_origins(trust, path):
    now = {"ESRBRIDGE_NOW": f"{trust.clock.now():%Y-%m-%dT%H:%M}"}
    run_cli("completions", "recall", "show", trust.folder, 1, "--list", "origins", "--output", path, env=now)
    return path
