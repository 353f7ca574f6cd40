"""ESR renames competences, changes their periods and adds unknown names, and a trust has its own framework."""

import re

import yaml

from sandbox.esr.format import format_day
from tests.acceptance.trust import FIRE, account, add_years
from tests.support.cli import run_cli

FIRE_NAME, NEW_NAME = "NHS|CSTF|Fire Safety - 2 Years|", "NHS|STAT|Fire Safety Awareness - 2 Years|"
UNKNOWN = "competence-name-unknown"


def count_valid(trust, subject):
    (row,) = [
        row for row in trust.run("reports compliance", "--by", "subject", "--json")["rows"] if row["key"] == subject
    ]
    return row["valid"]


def list_issues(trust):
    return [issue["what"] for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]]


def test_renamed_competence_changes_nothing_but_its_name(trust):
    from_esr, sent, later, day = trust.employ(), trust.employ(), trust.employ(), trust.ago(20)
    trust.esr.add(from_esr, FIRE, day)
    trust.run_nights()
    trust.apply_mappings(mappings=[{"competence": FIRE_NAME, "certification": "FIRE"}])
    trust.lms.assign(account(from_esr), "FIRE")  # as a completion does for the others
    trust.lms.complete(account(sent), "FIRE", day)
    trust.run_nights(2)

    trust.esr.edit_competence(FIRE, competence_name=NEW_NAME)
    trust.run_nights()
    trust.lms.complete(account(later), "FIRE", day)
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", day)] * 2
    assert trust.esr.days(later, FIRE) == [day]
    assert count_valid(trust, "fire_safety") == 3
    assert (trust.lms.completions(account(from_esr), "FIRE"), trust.lms.evidence(account(from_esr))) == ({day}, [])
    assert list_issues(trust) == []


def test_training_keeps_the_period_of_its_day_until_the_trust_decides_otherwise(trust):
    trust.settings["mappings"][0]["expiry"] = "esr"
    dated, open_ended, sent, later = (trust.employ() for _ in range(4))
    day = trust.ago(400)
    trust.esr.accept_earlier_training()
    trust.esr.add(dated, FIRE, day, add_years(day, 2))
    trust.esr.add(open_ended, FIRE, day)
    trust.run_nights()
    trust.lms.complete(account(sent), "FIRE", day)
    trust.run_nights(2)

    saved = f"{format_day(trust.clock.today())} 120000"
    trust.esr.edit_competence(FIRE, renewal_period_frequency="1", renewal_period_units="Year", last_update=saved)
    trust.run_nights(2)
    new_day = trust.clock.today()
    trust.esr.add(later, FIRE, new_day)
    trust.run_nights(2)

    assert [trust.valid_until(person, FIRE) for person in (dated, open_ended, sent)] == [add_years(day, 2)] * 3
    assert trust.valid_until(later, FIRE) == add_years(new_day, 1)
    assert (trust.received_by_esr(), list_issues(trust)) == ([("NEW", day)], [])

    trust.settings["dates"] = {"period": "current"}
    trust.run_nights()
    assert count_valid(trust, "fire_safety") == 1


def test_unknown_name_is_a_task_until_the_trusts_framework_has_it(trust):
    trust.settings["compliance"] = {"esr_requirements": "ignored"}
    person, day = trust.employ(), trust.ago(20)
    trust.esr.add_version(FIRE, "3100950", "NHS|CSTF|Dementia Care - Tier 2 - 2 Years|", trust.ago(100))
    trust.run_nights()
    trust.apply_mappings(mappings=[{"competence_id": "3100950", "certification": "FIRE", "confirmed": True}])
    trust.lms.complete(account(person), "FIRE", day)
    trust.run_nights(2)
    assert (trust.received_by_esr(), list_issues(trust)) == ([], [UNKNOWN])

    subject = {"key": "dementia", "names": ["Dementia Care"], "required": True, "levels": [{"level": "tier 2"}]}
    (trust.folder / "framework.yaml").write_text(yaml.safe_dump({"subjects": [subject]}))
    trust.settings["framework"] = "framework.yaml"
    trust.run_nights(3)

    assert (trust.received_by_esr(), list_issues(trust)) == ([("NEW", day)], [])
    assert count_valid(trust, "dementia") == 1
    assert {"subject": "dementia"} in trust.run("requirements export", "--json")["rules"]
    draft = trust.folder.parent / "draft.yaml"
    for command, key in (("mappings", "accept"), ("requirements", "rules")):
        draft.write_text(f"{key}: [{{subject: cooking}}]")
        result = run_cli(command, "import", trust.folder, draft, "--why", "x", "--trust", trust.vpd, code=2)
        assert re.search("unknown subject.* dementia", result.output)
