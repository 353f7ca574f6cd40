"""A preview equals its effect, and an edit changes only what its author changed.

``ESRBRIDGE_TEST_PREVIEW_SEEDS=1-20`` runs other stories.
"""

import asyncio
import os
from collections import Counter
from random import Random

import pytest

from tests.acceptance.drafting import DEFAULTS, compare, edit_sheet, list_promises, look, open_console
from tests.acceptance.trust import CERTIFICATIONS, FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, account

FIRST_SEED, _, LAST_SEED = os.environ.get("ESRBRIDGE_TEST_PREVIEW_SEEDS", "1").partition("-")
ROUNDS = 4
STAFF = 64
"""More than the default limits on surges (40) and on withdrawals (50) let through."""

CONFLICT, BASIC_PREVENT, HIGHER_PREVENT = "3100004", "3100012", "3100013"
UNMAPPED = {CONFLICT: ("CONFLICT", 3), BASIC_PREVENT: ("PREVENT", 3), LOCAL: ("GASES", 2)}
COURSES = {competence: name for competence, (name, _) in (CERTIFICATIONS | UNMAPPED).items()}
EDITED = [(competence, COURSES[competence]) for competence in (FIRE, SAFEGUARDING, RESUSCITATION, CONFLICT, LOCAL)]
LOWER_LEVEL = (HIGHER_PREVENT, "PREVENT")
AGES = [*range(30, 200), *range(420, 470), *range(1200, 1230)]
"""In days. No training of these ages expires, or is due for renewal, while a story lasts."""


def populate(trust, random):
    for name, years in UNMAPPED.values():
        trust.lms.add_certification(name, years)
    trust.settings["mappings"].append({"competence_id": BASIC_PREVENT, "certification": "PREVENT"})
    people = [trust.employ() for _ in range(STAFF)]
    for person in people:
        for competence in (*COURSES, HIGHER_PREVENT):
            if random.random() < (0.1 if competence == BASIC_PREVENT else 0.9):
                trust.esr.add_without_expiry(person, competence, trust.ago(random.choice(AGES)))
    trust.run_nights()
    for person in people:
        for name in COURSES.values():
            if random.random() < 0.15:
                trust.lms.complete(account(person), name, trust.ago(random.randrange(5, 25)))
    for leaver in people[:3]:
        trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    for hold in list_holds(trust):
        approve(trust, hold)
    trust.run_nights(2)
    return people


def list_holds(trust):
    return [hold["id"] for hold in trust.run("approvals list", "--json")["holds"]]


def approve(trust, hold):
    checksum = trust.run("approvals show", hold, "--json")["checksum"]
    trust.run("approvals approve", hold, "--checksum", checksum, "--why", "checked", "--json")


def read_rules(trust):
    rows = trust.run("mappings export", "--json")["mappings"]
    return {(row.pop("competence_id"), row.pop("certification")): DEFAULTS | row for row in rows}


def choose_edit(random, trust, rules):
    """Return a mapping's key and its new values, or None to remove it."""
    missing = [key for key in (*EDITED, LOWER_LEVEL) if key not in rules]
    if missing and random.random() < 0.5:
        key = random.choice(missing)
        return key, DEFAULTS | {"direction": "to-lms" if key == LOWER_LEVEL else "both"}
    key = random.choice([key for key in EDITED if key in rules])
    changes = [
        {"direction": random.choice(["both", "to-lms", "to-esr"])},
        {"expiry": random.choice(["lms", "esr", "never"]), "period": ""},
        {"expiry": "local", "period": random.choice(["1 year", "18 months", "5 years"])},
        {random.choice(["from", "until"]): str(trust.ago(100)), "from" if random.random() < 0.5 else "until": ""},
    ]
    return key, random.choice([None, *(rules[key] | change for change in changes)])


async def edit_together(trust, random, rules, downloads):
    """Let one author save a form and the other upload any download so far. Return the rules that must result."""
    expected = dict(rules)
    async with open_console(trust) as (by_form, by_sheet):
        downloads.append((await by_sheet.download(), rules))
        file, downloaded = random.choice(downloads)
        in_form, in_sheet = choose_edit(random, trust, rules), choose_edit(random, trust, downloaded)
        form = await by_form.open_line(list(rules).index(in_form[0]) + 1 if in_form[0] in rules else 0)
        saves = [
            (lambda: by_form.save_line(form, *in_form), rules, *in_form),
            (lambda: by_sheet.upload(edit_sheet(file, *in_sheet)), downloaded, *in_sheet),
            (lambda: by_sheet.upload(file), downloaded, None, None),
        ]
        for save, base, key, values in random.sample(saves, len(saves)):
            is_edit = base.get(key) != values
            has_conflict = is_edit and expected.get(key) not in (base.get(key), values)
            assert await save() != has_conflict
            if is_edit and not has_conflict:
                expected[key] = values
    return {key: values for key, values in expected.items() if values}


async def go_ahead(trust, action):
    async with open_console(trust) as (_, approver):
        hidden = await approver.open("/preview?undo=yes" if action == "undo" else "/preview")
        assert await approver.send(f"/{action}", hidden)


def observe(trust, people, act):
    """Return what the LMS and ESR receive after an action, none of which may be held."""
    before = look(trust, people, COURSES.values())
    act()
    trust.run_nights(3)
    assert list_holds(trust) == []
    return compare(before, look(trust, people, COURSES.values()))


def check_version(trust, people, action):
    preview = trust.run("mappings preview", "--limit", STAFF, *(["--undo"] if action == "undo" else []))
    received = observe(trust, people, lambda: asyncio.run(go_ahead(trust, action)))
    promised = list_promises(preview)
    assert received == promised, (sorted(received - promised), sorted(promised - received), preview["edits"])
    return received


def check_recall(trust, people, question):
    number = trust.run("mappings answer", question["number"], "wrong", "--why", "a mistake")["recall"]
    if number is None:
        return set()
    effects = trust.run("completions recall show", number, "--json")["effects"]
    received = observe(trust, people, lambda: approve(trust, f"recall-{number}"))
    promised = {(way, name): count for way, counts in effects["people"].items() for name, count in counts.items()}
    counted = Counter((way, result) for way, result, _ in {effect[:3] for effect in received})
    assert counted == +Counter({key: count for key, count in promised.items() if key[1] != "unsent"}), question
    return received


@pytest.mark.own_bridge
@pytest.mark.parametrize("seed", range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1))
def test_each_preview_equals_what_the_lms_and_esr_receive(trust, seed):
    random = Random(seed)
    people = populate(trust, random)
    downloads, largest = [], 0
    for _ in range(ROUNDS):
        rules = read_rules(trust)
        expected = asyncio.run(edit_together(trust, random, rules, downloads))
        assert read_rules(trust) == expected
        if trust.run("mappings show")["draft"] is None:
            continue
        results = [check_version(trust, people, "apply")]
        if random.random() < 0.3:
            results.append(check_version(trust, people, "undo"))
            assert read_rules(trust) == rules
        if questions := trust.run("mappings show")["questions"]:
            results.append(check_recall(trust, people, random.choice(questions)))
        largest = max(
            largest, *(count for result in results for count in Counter(item[:2] for item in result).values()), 0
        )
    assert largest > 40, "this story met no limit"


def test_a_higher_level_that_counts_for_a_lower_one_keeps_its_evidence(trust):
    trust.lms.add_certification("PREVENT", 3)
    basic = {"competence_id": BASIC_PREVENT, "certification": "PREVENT"}
    trust.settings["mappings"] = [basic]
    person, day = trust.employ(), trust.ago(30)
    trust.esr.add(person, HIGHER_PREVENT, day)
    trust.run_nights()
    evidence = trust.lms.evidence(account(person))
    trust.apply_mappings(mappings=[basic, basic | {"competence_id": HIGHER_PREVENT, "direction": "to-lms"}])
    trust.run_nights(2)
    assert (len(evidence), trust.lms.evidence(account(person))) == (1, evidence)
    assert (trust.lms.certified_on(account(person), "PREVENT"), trust.people_needing_attention()) == (day, set())


def test_a_further_certification_does_not_repeat_evidence_and_takes_it_over(trust):
    trust.lms.add_certification("FIRE-2", 2)
    person = trust.employ()
    element = trust.esr.add(person, FIRE, trust.ago(1000))
    trust.run_nights()
    further = {"competence_id": FIRE, "certification": "FIRE-2"}
    for mappings in ([*trust.settings["mappings"], further], [further]):
        trust.apply_mappings(mappings=mappings)
        trust.run_nights()
        assert [item.completed_on for item in trust.lms.evidence(account(person))] == [trust.ago(1000)]
    trust.esr.edit(element, date_from=trust.ago(990))
    trust.run_nights()
    assert [item.completed_on for item in trust.lms.evidence(account(person))] == [trust.ago(990)]


def test_one_approval_recalls_everything_and_the_same_recall_is_not_approved_twice(trust):
    people = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights(2)
    trust.settings["surges"] = {"max_completions_always": 0, "max_completions_factor": 0}
    trust.apply_mappings(mappings=trust.settings["mappings"][1:])
    selection = ("--competence", FIRE, "--certification", "FIRE", "--why", "false")
    first, second = (trust.run("completions recall open", *selection)["number"] for _ in range(2))
    trust.run_nights()
    notes = trust.run("approvals show", f"recall-{first}", "--json")["notes"]
    assert "Fire Safety (2 years), FIRE: A certification is taken out of the LMS for 3 people." in notes
    approve(trust, f"recall-{first}")
    trust.run_nights()
    assert [trust.lms.completions(account(person), "FIRE") for person in people] == [set()] * 3
    assert list_holds(trust) == [f"recall-{second}"]
    assert (
        "cannot be approved: another recall" in trust.run("approvals show", f"recall-{second}", "--json")["notes"][-1]
    )
    with pytest.raises(AssertionError, match="another recall has withdrawn all of this training already"):
        approve(trust, f"recall-{second}")


def test_approving_a_restriction_approves_the_suspensions_that_it_showed(trust):
    trust.settings["accounts"] = {"max_suspensions_always": 1, "max_suspensions_percent": 0}
    *agency, staying = (trust.employ() for _ in range(4))
    for person in agency:
        trust.esr.edit_assignment(person, payroll_name="Agency Weekly")
    trust.run_nights()
    trust.settings["people"] = {"exclude": {"payrolls": ["Agency Weekly"]}}
    trust.run_nights()
    assert "The account is suspended for 3 people." in trust.run("approvals show", "restriction", "--json")["notes"]
    approve(trust, "restriction")
    trust.run_nights()
    suspended = [trust.lms.account(account(person)).suspended for person in (*agency, staying)]
    assert (suspended, list_holds(trust)) == ([True, True, True, False], [])


def test_a_preview_tells_of_the_tasks_that_a_shorter_period_raises(trust):
    person = trust.employ()
    trust.run_nights()
    trust.lms.assign(account(person), "FIRE")
    trust.esr.add(person, FIRE, trust.ago(300))
    trust.run_nights(3)
    shorter = ("--competence-id", FIRE, "--certification", "FIRE", "--expiry", "local", "--period", "6 months")
    trust.run("mappings remove", 1, "--why", "too long")
    trust.run("mappings add", *shorter, "--why", "agreed")
    note = "The training of 1 person becomes a task, because of a new difference (validity-differs)."
    assert trust.run("mappings preview")["notes"] == [note]
    trust.run("mappings apply", "--why", "agreed")
    trust.run_nights()
    assert "by its mapping's own period" in str(trust.run("reconciliation list"))


def test_a_new_expiry_is_no_correction_of_a_certification_whose_expiry_totara_calculates(trust):
    person = trust.employ()
    trust.run_nights()
    shorter = ("--competence-id", FIRE, "--certification", "FIRE", "--expiry", "local", "--period", "6 months")
    trust.run("mappings remove", 1, "--why", "too long")
    trust.run("mappings add", *shorter, "--why", "agreed")
    trust.run("mappings apply", "--why", "agreed")
    trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    assert trust.lms.certified_on(account(person), "FIRE") == trust.ago(30)
    assert trust.run("mappings preview", "--undo")["changes"] == []
