"""The steps from the LMS's figure to the bridge's."""

import random
from datetime import date, timedelta

import pytest

from shared.contracts.reporting.lms_comparison import CAUSES
from tests.service.competency.compliance_rig import (
    DAY,
    FIRE,
    LIFTING,
    MAPPINGS,
    NAMES,
    SAFE1,
    SAFE2,
    achieved,
    completed,
    person,
    reported,
    required,
    total_of,
)
from tests.service.competency.requirements_api import serve_requirements
from tests.support.lms_assignments import make_account, make_assignment

UNTIDY_MAPPINGS = [
    *MAPPINGS,
    {"competence_id": FIRE, "certification": "INDUCTION", "direction": "to-esr"},
    {"competence_id": SAFE1, "certification": "INDUCTION", "direction": "to-esr"},
    {"competence_id": FIRE, "certification": "COPY", "direction": "to-lms"},
]
CERTIFICATIONS = ["FIRE", "SGA2", "LIFT", "INDUCTION", "COPY", "UNMAPPED", ""]
DONE = {"status": "certified", "completed_on": date(2026, 1, 1)}


async def test_each_difference_gets_its_cause(database, passwords):
    fire, certified = make_assignment("FIRE"), make_assignment("FIRE", **DONE)
    # Each person's ID is the cause that they should get.
    assigned = {
        "not_staff": [fire],
        "left_out": [fire],
        "exempt": [fire],
        "unmapped": [fire, make_assignment("UNMAPPED")],
        "bridge_made": [fire, make_assignment("LIFT", is_bridge_made=True)],
        "dismissed": [fire, make_assignment("LIFT", is_dismissed=True)],
        "counted_once": [fire, make_assignment("COPY")],
        "not_required": [fire, make_assignment("LIFT")],
        "no_account": [],
        "suspended": [fire],
        "not_assigned": [fire],
        "several_subjects": [make_assignment("INDUCTION")],
        "other_expiry": [certified],
        "not_written": [fire],
        "other_training": [make_assignment("INDUCTION")],
        "one_way": [make_assignment("COPY", **DONE)],
        "incomplete": [fire, make_assignment("LIFT", **DONE)],
        "not_received": [certified],
        "not_counted": [certified],
    }
    settings = {
        "exclude_absent": True,
        "subjects": [{"key": "both", "levels": [{"all_of": [LIFTING, SAFE2]}]}],
        "rules": [
            {"subject": "fire_safety"},
            {"subject": "safeguarding_adults", "job_roles": ["not_assigned", "several_subjects"]},
            {"subject": "both", "job_roles": ["incomplete"]},
        ],
    }
    async with serve_requirements(database, passwords, UNTIDY_MAPPINGS, **settings) as api:
        special = {"not_staff": {"state": "leaver"}, "left_out": {"paused": True}}
        await api.rig.deliver_people(*(person(key, job_role=key, **special.get(key, {})) for key in assigned))
        kind, waiver = reported("not_counted", "FIRE", "certified", "2026-01-01", "2027-01-01")
        await api.rig.deliver_records(
            achieved("other_expiry", FIRE, "2026-01-01", "2026-02-01"),
            achieved("not_written", FIRE, "2026-01-01"),
            achieved("other_training", FIRE, "2026-01-01"),
            achieved("incomplete", LIFTING, "2026-01-01"),
            (kind, waiver | {"basis": "prior-learning"}),
        )
        await api.exempt("exempt", "fire_safety")
        assert (await api.get("compliance/differences"))["lms"] is None
        await api.read_lms(
            make_account(99, "", fire, name="Una Mockford"),
            *(
                make_account(number, key, *assigned[key], is_suspended=key == "suspended")
                for number, key in enumerate(assigned)
            ),
        )
        report = await api.get("compliance/differences")
        assert [(row["person_id"] or "no_person", row["cause"]) for row in report["rows"]] == [
            (key, key) for key in CAUSES
        ]
        assert "Mockford" not in str(report)
        (row,) = (await api.get("compliance/differences", cause="no_person", reveal=True))["rows"]
        assert row["name"] == "Una Mockford"
        assert (await api.get("compliance/differences", within="W2", reveal=True))["rows"] == []


def invent_person(rng, key):
    return person(
        key,
        state=rng.choice(["employee"] * 6 + ["leaver", "applicant", "non_staff"]),
        organisation_id=rng.choice(["W1", "W2"]),
        paused=rng.random() < 0.1,
        hire_date=str(DAY - timedelta(rng.randint(-20, 400))),
        same_as=str(int(key) - 1) if key.endswith("7") else "",
    )


def invent_training(rng, key):
    day = DAY - timedelta(rng.randint(0, 60))
    dates = str(day), str(day + timedelta(40))
    return rng.choice([achieved(key, rng.choice(list(NAMES)), *dates), completed(key, "INDUCTION", *dates)])


def invent_account(rng, number, key):
    assignments = [
        make_assignment(
            name,
            status=rng.choice(["certified", "assigned", "expired"]),
            completed_on=rng.choice([None, DAY - timedelta(30)]),
            is_bridge_made=rng.random() < 0.1,
            is_dismissed=rng.random() < 0.1,
        )
        for name in rng.sample(CERTIFICATIONS, rng.randint(0, 6))
    ]
    return make_account(number, key, *assignments, is_suspended=rng.random() < 0.1)


@pytest.mark.parametrize(("seed", "source"), list(enumerate(["lms", "lms", "all", "rules", None])))
async def test_the_steps_add_up_exactly(database, passwords, seed, source):
    rng, keys = random.Random(seed), [str(number) for number in range(200)]
    rules = [{"subject": "safeguarding_adults"}, {"competence_id": FIRE, "organisations": ["W1"]}] if source else []
    settings = {"exclude_absent": seed != 0, "higher_levels": seed % 2 == 1, "starter_grace_days": 10 * seed}
    async with serve_requirements(database, passwords, UNTIDY_MAPPINGS, source=source, rules=rules, **settings) as api:
        await api.rig.deliver_people(*(invent_person(rng, key) for key in keys))
        await api.rig.deliver_records(
            *(invent_training(rng, key) for key in keys * 2), required("R", SAFE2, person_id="5")
        )
        accounts = [invent_account(rng, number, key) for number, key in enumerate(rng.choices([*keys, "", "?"], k=300))]
        await api.read_lms(*accounts)
        accepted = 0
        for key in keys[::10]:  # an exemption from what the person does not need is refused
            subject = rng.choice(["fire_safety", "safeguarding_adults", "safeguarding_adults:2"])
            accepted += "detail" not in await api.exempt(key, subject, statuses=(200, 409))
        assert accepted

        statuses = [item.status for account in accounts if not account.is_suspended for item in account.assignments]
        for scope in ({}, {"organisation": "W1"}, {"within": "W2"}):
            report = await api.get("compliance/differences", limit=10_000, **scope)
            lms, bridge = report["lms"], report["bridge"]
            assert scope or (lms["valid"], lms["required"]) == (statuses.count("certified"), len(statuses))
            assert (bridge["valid"], bridge["required"]) == await api.count(**scope)
            assert len(report["steps"]) > 8
            statistics = await api.get("compliance", **scope)
            assert (report["rules"], report["notes"][:-1]) == (statistics["rules"], statistics["notes"])
            page = await api.get("compliance/differences", offset=40, limit=30, **scope)
            assert page == report | {"rows": report["rows"][40:70]}
            assert await api.get("compliance/differences", limit=0, **scope) == report | {"rows": []}
            for part in ("valid", "required"):
                assert lms[part] + total_of(report["steps"], part) == bridge[part]
                for step in report["steps"]:
                    assert (
                        total_of([row for row in report["rows"] if row["cause"] == step["cause"]], part) == step[part]
                    )
