"""``validate`` and the plan notice a profile that reads nonsense, and leave a correct one alone."""

import json
import os
import re
import shutil
from datetime import date
from pathlib import Path

import pytest
import yaml

from esrbridge.rehearsal.story import rehearse
from sandbox.simulate import simulate
from shared.errors import ConfigurationError
from shared.esr.profile import load_profile
from shared.esr.translation.mistakes import find_mistakes
from tests.dialects import story
from tests.dialects.generator import draw_dialect
from tests.dialects.profiles import build_profile
from tests.dialects.trust import Trust
from tests.support.cli import run_cli
from tests.support.example_files import EXAMPLE, FULL_FILE, iter_swaps, swap_columns, write_hospital
from tests.support.settings_files import write_settings
from tests.support.sweeps import choose_part

GUIDE = Path(__file__).parents[2] / "docs/reference/profiles.md"
SEEDS = range(int(os.environ.get("ESRBRIDGE_TEST_SENSE_SEEDS", "2")))


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return write_hospital(tmp_path_factory.mktemp("hospital"), people=60)


def save(folder, profile, name="ours.yaml"):
    (folder / name).write_text(yaml.safe_dump(profile, sort_keys=False), "utf-8")
    return folder / name


def validate(files, profile, code=None):
    results = json.loads(
        run_cli("files", "validate", files, "--profile", profile, "--summary", "--json", code=code).stdout
    )
    return results if isinstance(results, list) else [results]


def list_nonsense(results):
    return [item for result in results for item in result.get("differences", ()) if item["kind"] == "nonsense"]


def is_reported(files, path):
    try:
        profile = load_profile(str(path))
    except ConfigurationError:
        return True
    if profile.gaps or any(find_mistakes(profile)):
        return True
    results = validate(files, path)
    assert all("differences" in result for result in results), results
    if any(result["differences"] or result["status"] != "valid" for result in results):
        return True
    return any(step.status == "failed" for step in rehearse(profile, "901").steps)


def test_every_swap_is_reported_or_is_listed_in_the_guide(files, tmp_path):
    listed = GUIDE.read_text().partition("cannot be told")[2].partition("\n## ")[0]
    untold = {f"CMP {one} {other}" for one, other in re.findall(r"`(\w+)` and `(\w+)`", listed)}
    swaps = choose_part(iter_swaps(), 10, "swaps")

    missed = {
        name
        for number, (name, profile) in enumerate(swaps)
        if not is_reported(files, save(tmp_path, profile, f"{number}.yaml"))
    }

    assert missed <= untold


@pytest.mark.parametrize(
    ("layout", "first", "second"),
    [
        ("PRA", "person_id", "employee_number"),
        ("PRA", "last_name", "first_name"),
        ("CMA", "person_id", "competency_element_id"),
        ("CNF", "person_id", "competence_id"),
    ],
)
def test_the_likely_column_is_named_without_anyone_s_data(files, tmp_path, layout, first, second):
    findings = list_nonsense(validate(files, save(tmp_path, swap_columns(layout, first, second))))

    assert any(first in item["advice"] and second in item["advice"] for item in findings)
    values = set(re.split("[~\r\n]", (files / FULL_FILE).read_text("iso-8859-1")))
    assert [value for value in values if len(value) > 4 and value in json.dumps(findings)] == []


def test_day_and_month_are_named(files, tmp_path):
    profile = save(tmp_path, yaml.safe_load(EXAMPLE) | {"physical": {"date": "YYYYDDMM"}})

    assert "only as YYYYMMDD" in list_nonsense(validate(files / FULL_FILE, profile))[0]["found"]


def test_the_plan_says_why_no_training_finds_its_person(files, tmp_path):
    save(tmp_path, swap_columns("PRA", "person_id", "employee_number"))
    lms = {"driver": "sandbox", "url": "in-process:lms.sqlite"}
    write_settings(tmp_path, {"vpd": "901", "profile": "ours.yaml", "mode": "plan", "lms": lms})
    (tmp_path / "901/from-esr").mkdir(parents=True)
    shutil.copy(files / FULL_FILE, tmp_path / "901/from-esr")

    output = run_cli("go-live", "plan", tmp_path, "--now", "2026-03-02T18:30", code=1).stdout

    assert "nothing to do" not in output
    assert "esrbridge go-live apply" not in output
    assert "They are in employee_number of PRA, which has probably changed places with person_id." in output


@pytest.mark.parametrize("seed", SEEDS)
def test_the_untidy_hospital_raises_no_alarm(tmp_path, seed):
    people = (3, 120, 10, 40, 400)[seed % 5]
    simulate(tmp_path, trusts=1, people=people, days=3, seed=seed, start=date(2026, 3, 2))
    inbox = tmp_path / "901/from-esr"
    results = validate(inbox, "esr-cstf")
    results += validate(write_hospital(tmp_path / "example", people, seed), save(tmp_path, yaml.safe_load(EXAMPLE)))
    next(inbox.glob("*CSF*")).unlink()

    assert list_nonsense(results + validate(inbox, "esr-cstf")) == []


@pytest.mark.parametrize("seed", [seed for seed in range(3 * len(SEEDS)) if not draw_dialect(seed).lacks])
def test_a_tiny_trust_raises_no_alarm_in_any_dialect(tmp_path, seed):
    dialect = draw_dialect(seed)
    trust = Trust(dialect, tmp_path, "901")
    trust.complete = trust.withdraw = lambda *_, **__: None  # only ESR's side is played
    for day in story.DAYS:
        story.play_day(trust, day)

    result = run_cli(
        "files", "validate", tmp_path / "901/from-esr", "--profile", save(tmp_path, build_profile(dialect)), code=None
    )

    assert (result.exit_code, "no sense" in result.stdout) == (0, False)


POST_TYPES = {"effective_start": "D M", "supervisor_person_id": "X(90) O"}
POST_LAYOUTS = {
    "ASG": "assignment_id person_id effective_start assignment_number supervisor_person_id",
    "POS": "position_id position_name job_staff_group job_role",
}


def write_posts(folder, swapped=(), team_size=5):
    """Write a full file of 60 people with posts, and return the profile, in which two columns may be swapped."""
    lines = [f"PRA~{700 + n}~20190101~~{24000 + n}~~Okafor~Ada~~~~EMP~~20190101~" for n in range(60)]
    lines += [f"ASG~{8800 + n}~{700 + n}~20190101~{24000 + n}~{700 + n // team_size}" for n in range(60)]
    lines += ["ASG~8799~700~20190101~24000-2~"]  # the chief executive has no supervisor
    lines += ["POS~1~Nurse~Nursing and Midwifery Registered~Staff Nurse", "POS~2~Porter~Estates and Ancillary~Porter"]
    lines += [f"CDA~{n}~NHS|CSTF|Subject - {n} Years|~20130101~~{n}~Year" for n in (2, 3, 4)]
    header = f"HDR~{FULL_FILE}~20260302 031500~901~00000000 000000~20260302 000000~01"
    (folder / FULL_FILE).write_text("\r\n".join([header, *lines, f"TRL~{len(lines) + 2}", ""]), newline="")
    profile = yaml.safe_load(EXAMPLE)
    others = dict(zip(swapped, reversed(swapped), strict=True))
    for layout, names in POST_LAYOUTS.items():
        columns = [others.get(name, name) for name in names.split()]
        types = [f"{name} {POST_TYPES.get(name, 'X(90) M')}" for name in columns]
        profile["records"][layout] = ["record_type F(3) M", *types]
        profile["kinds"]["GOF"]["records"].append(layout)
    profile["meaning"] |= {"ASG": "assignment", "POS": "position"}
    return profile


@pytest.mark.parametrize(
    ("swapped", "team_size"),
    [
        ((), 5),
        ((), 60),
        (("person_id", "supervisor_person_id"), 5),
        (("person_id", "supervisor_person_id"), 60),
        (("assignment_id", "assignment_number"), 5),
        (("job_staff_group", "job_role"), 5),
    ],
)
def test_swapped_columns_of_posts_are_named(tmp_path, swapped, team_size):
    profile = save(tmp_path, write_posts(tmp_path, swapped, team_size))

    findings = list_nonsense(validate(tmp_path / FULL_FILE, profile))

    assert [all(name in item["advice"] for name in swapped) for item in findings] == ([True] if swapped else [])


def test_a_unit_of_renewal_that_contradicts_the_names_is_reported(tmp_path):
    profile = write_posts(tmp_path)
    profile["records"]["CDA"][-1] = "renewal_period_units X(30) I"
    profile["meaning"]["CDA"] = {"record": "competence", "facts": {"renewal_period_units": {"constant": "Month"}}}

    findings = list_nonsense(validate(tmp_path / FULL_FILE, save(tmp_path, profile)))

    assert [item["column"] for item in findings] == ["renewal_period_units"]
