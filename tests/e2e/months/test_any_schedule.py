"""A closed month does not depend on when the bridge ran, on outages, on rejected accidents, or on later days."""

import os
import random
from datetime import timedelta

import pytest

from shared.common.clock import LONDON
from shared.messaging.memory import Chaos
from tests.e2e import feed
from tests.e2e.months.trust import (
    FIRE,
    IG,
    LOW_LIMITS,
    STRUCTURE,
    MonthTrust,
    day,
    element,
    morning,
    organisation,
    training,
)
from tests.support.embedded import reuse_database

pytestmark = pytest.mark.sweep(3)

FIRST, LAST = -3, 5
WARDS = ("11", "21")
LATER_SETTINGS = {
    "mappings": [{"competence_id": IG, "certification": "OTHER"}],
    "compliance": {"rules": [{"subject": "resuscitation"}], "target_percent": 50, "starter_grace_days": 60},
}


class History:
    """Each night's files, and the true counts of day 0. Everyone needs fire safety, and division 10 needs IG too."""

    def __init__(self, rng):
        self.rng = rng
        self.wards = {key: rng.choice(WARDS) for key in range(1, 15)}
        self.hired = dict.fromkeys(self.wards, "2020-01-06")
        self.trained = {(key, subject) for key in self.wards for subject in (FIRE, IG) if rng.random() < 0.4}
        records = [*STRUCTURE, self.require("10")]
        for key, ward in self.wards.items():
            records += [feed.person(key), feed.assignment(key, organisation_id=ward)]
        self.esr = {FIRST: records + [training(key, "2026-01-10", subject) for key, subject in sorted(self.trained)]}
        self.lms = {FIRST: [(key, "2026-06-01") for key in rng.sample(sorted(self.wards), 6)]}
        self.trained |= {(key, FIRE) for key, _ in self.lms[FIRST]}
        self.removed_on = rng.randint(FIRST + 2, 1)
        self.reorganisations = {offset: [self.reorganise()] for offset in rng.sample(range(FIRST + 1, LAST), 3)}
        self.reorganisations[1] = [self.reorganise(1)]
        for offset in range(FIRST, LAST):
            self.pass_day(offset)
            if offset == 0:
                needs = {(key, FIRE) for key in self.wards}
                needs |= {(key, IG) for key, ward in self.wards.items() if ward == "11"}
                self.counts = (len(needs & self.trained), len(needs))

    def require(self, division):
        return element("9", IG, "2020-01-01", competency_type="REQUIREMENT", organisation_id=division)

    def reorganise(self, offset=0):
        """Return a change with effect from after the month, dated in any of ESR's ways."""
        rng = self.rng
        start = day(offset or rng.randint(1, LAST))
        dates = {rng.choice(("effective_from", "hierarchy_version_from")): str(start)}
        changes = [
            organisation("11", "20", **dates),
            organisation("21", "10", "Renamed ward", **dates),
            organisation("10", "20", "Renamed division", **dates),
            organisation("20", "1", effective_to=str(start - timedelta(days=1))),
            ("ORD", {"organisation_id": rng.choice(("10", "21"))}),
        ]
        return rng.choice(changes[: 3 if offset else None])

    def pass_day(self, offset):
        rng = self.rng
        today = str(day(offset))
        # After the month, some changes are entered for a day within it.
        dated = str(day(0)) if offset > 0 and rng.random() < 0.5 else today
        mover, leaver, learner, *trainees = rng.sample([key for key in self.wards if self.hired[key] < dated], 5)
        starter, subject = 100 + offset, rng.choice((FIRE, IG))
        self.wards |= {mover: rng.choice(WARDS), starter: rng.choice(WARDS)}
        self.hired[starter] = today
        del self.wards[leaver]
        self.trained |= {(learner, FIRE), (starter, IG), *((key, subject) for key in trainees)}
        left = {"system_person_type": "EX_EMP", "actual_termination_date": str(day(offset - 1))}
        records = [
            feed.assignment(mover, effective_start=dated, organisation_id=self.wards[mover]),
            feed.person(leaver, effective_start=today, hire_date=self.hired[leaver], **left),
            feed.person(starter, effective_start=today, hire_date=today),
            feed.assignment(starter, effective_start=today, organisation_id=self.wards[starter]),
            training(starter, "2026-02-02", IG),
            *(training(key, dated, subject) for key in trainees),
        ]
        if offset > 0:
            division = rng.choice(("10", "20"))
            records.append(rng.choice([organisation("11", division, f"Name {offset}"), self.require(division)]))
        self.esr[offset + 1] = records
        self.lms[offset + 1] = [(learner, today)]


async def close_month(folder, history, runs, *, lms_back_on=0, chaos=None):
    """Files arrive at 04:00, but the LMS sends none from day -1 until ``lms_back_on``.

    With ``chaos`` there are also reorganisations, and the LMS loses its first completions until that is rejected.
    """
    trust = MonthTrust(folder, reconciliation=LOW_LIMITS["reconciliation"])
    removed = history.lms[FIRST] if chaos else []
    esr, lms = dict(history.esr), dict(history.lms)
    with reuse_database(folder):
        for at in runs:
            arrived = [offset for offset in history.esr if morning(offset) - timedelta(hours=2) <= at]
            for offset in arrived:
                if offset in esr:
                    reorganised = history.reorganisations.get(offset, []) if chaos else []
                    trust.send_esr(day(offset), [*esr.pop(offset), *reorganised])
                if offset in lms and (offset < -1 or lms_back_on in arrived):
                    written = (morning(offset) - timedelta(hours=2)).replace(tzinfo=LONDON).timestamp()
                    os.utime(trust.send_lms(f"lms-{day(offset)}", lms.pop(offset)), (written, written))
            if removed and max(history.removed_on, lms_back_on) in arrived:
                trust.send_lms("lost", removed, withdrawn=True)
                removed = []
            if chaos and at.date() > day(0):
                trust.settings |= LATER_SETTINGS
            async with trust.running(at, chaos=chaos):
                if at == runs[0]:
                    trust.confirm_completions()
                    await trust.run()
                if at == runs[-1] and chaos:
                    await trust.decide_hold("esr-withdrawals", "reject")
                if at == runs[-1]:
                    pack = await trust.read_pack()
    assert pack.basis == "stored", pack.caveats
    return _drop_closing_day(pack.model_dump())


def _drop_closing_day(value):
    if not isinstance(value, dict):
        return value
    return {key: _drop_closing_day(item) for key, item in value.items() if key not in ("stored_on", "notes")}


@pytest.mark.parametrize("seed", range(int(os.environ.get("ESRBRIDGE_TEST_MONTH_SEEDS", "3"))))
async def test_a_closed_month_is_the_same_on_any_schedule(tmp_path, seed):
    rng = random.Random(seed)
    history = History(rng)
    minutes = rng.sample(range(1, (LAST - FIRST) * 24 * 60), seed % 3 + seed // 3)
    runs = [morning(FIRST), *(morning(FIRST) + timedelta(minutes=minute) for minute in sorted(minutes)), morning(LAST)]

    lms_back_on = rng.randint(-1, LAST) if seed % 3 != 1 else LAST  # so that ESR's later files come first
    if seed % 3 == 1:
        runs = sorted({*runs, morning(LAST - 1)})

    punctual = await close_month(tmp_path / "punctual", history, [morning(FIRST), morning(1)])
    disturbed = await close_month(
        tmp_path / "disturbed",
        history,
        runs,
        lms_back_on=lms_back_on,
        chaos=Chaos(seed, duplicate=0.1, reorder=0.3),
    )

    assert (punctual["total"]["valid"], punctual["total"]["required"]) == history.counts
    assert disturbed == punctual
