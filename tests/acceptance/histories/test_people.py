"""Generated histories of non-staff lists, offers and addresses, judged each morning by what the LMS holds.

Each person follows a script, which makes the sources omit, contradict or reorder things, and yields what must then be
true. The scripts know the manual's rules, and none of the bridge's code.
"""

import csv
import os
from dataclasses import dataclass
from datetime import timedelta
from random import Random

import pytest

from sandbox.esr.format import format_day
from tests.acceptance.established import edit_person
from tests.support.sweeps import list_seeds

NIGHTS = 7
PEOPLE_PER_SCRIPT = 8
LONG_STEP_DAYS = 9
"""Some nights are this far apart, so that a history spans weeks."""
SHORT_BREAK_DAYS = 14
OFFER_DAYS = 30

REQUIRED = ("reference", "kind", "first_name", "last_name", "start")
NO_ADDRESS = "none"


@dataclass
class Expected:
    person: str
    is_open: bool
    address: str | None = None
    """The address of an open account, if the script cares."""
    password_known_to: str | None = None


class World:
    """What the scripts share: the trust, the next night's day, and the lists that are saved for it."""

    def __init__(self, trust, random):
        self.trust, self.random, self.day = trust, random, trust.first_day
        self.is_after_gap = False
        """Whether no list has the date of the day before."""
        self._lists = {}

    def in_days(self, days):
        return self.day + timedelta(days=days)

    def send(self, rows, *, days_old=0):
        """Add rows to the list that has their columns and that date."""
        self._lists.setdefault((self.in_days(-days_old), tuple(rows[0])), []).extend(rows)

    def save_lists(self):
        """Save the lists in any order, each with its rows in any order."""
        folder = self.trust.folder / self.trust.vpd / "from-trust"
        folder.mkdir(exist_ok=True)
        lists, self._lists = list(self._lists.items()), {}
        self.random.shuffle(lists)
        for index, ((day, columns), rows) in enumerate(lists):
            path = folder / f"{'-'.join(columns[len(REQUIRED) :]) or 'names'}_{day:%Y%m%d}.csv"
            with path.open("w", encoding="utf-8", newline="") as file:
                writer = csv.DictWriter(file, columns)
                writer.writeheader()
                writer.writerows(self.random.sample(rows, len(rows)))
            saved_at = path.stat().st_mtime - 600 + index
            os.utime(path, (saved_at, saved_at))


def has_access(periods, day):
    """Whether a day is in a period, or in a short break between two."""
    last_day = max((end for start, end in periods if start <= day), default=None)
    next_start = min((start for start, _ in periods if start > day), default=None)
    if last_day is None:
        return False
    return day <= last_day or (next_start is not None and (next_start - last_day).days <= SHORT_BREAK_DAYS)


def student(world, number):
    """Has placements that overlap, touch or lie apart, in lists that lack columns, disagree or come late."""
    random, reference = world.random, f"S{number}"
    names = {"reference": reference, "kind": "student", "first_name": "Elowen", "last_name": f"Sample{number}"}
    periods, start = [], world.in_days(random.randint(-20, 3))
    for _ in range(random.randint(1, 3)):
        periods.append((start, start + timedelta(days=random.randint(10, 20))))
        start = periods[-1][1] + timedelta(days=random.choice([-2, 1, 3, 18]))
    unsent = random.sample(periods, len(periods))
    periods, address = [], f"{reference.lower()}@uni.example"

    def build_rows(chosen, **columns):
        return [names | {"start": first, "end": last} | columns for first, last in chosen]

    for night in range(NIGHTS):
        action = random.choice(["nothing", "address", "no-address", "shorten", "contradict", "late", "repeat"])
        if unsent and (not periods or random.random() < 0.7):
            count = random.randint(1, len(unsent))
            new, unsent = unsent[:count], unsent[count:]
            world.send(build_rows(new) if periods else build_rows(new, email=address))
            periods += new
        elif action in ("address", "no-address"):
            address = f"{reference.lower()}.{night}@uni.example" if action == "address" else ""
            world.send([names | {"start": random.choice(periods)[0], "email": address}])
        elif action == "repeat":
            world.send(build_rows(periods, email=address))
        elif action != "nothing":
            first, last = periods.pop(random.randrange(len(periods)))
            periods.append((first, max(first + timedelta(days=6), last - timedelta(days=4))))
            too_long = build_rows([(first, last)])
            world.send(build_rows(periods[-1:]) + (too_long if action == "contradict" else []))
            if action == "late" and world.is_after_gap:
                world.send(too_long, days_old=1)
        yield Expected(f"N-{reference}", has_access(periods, world.day), address or NO_ADDRESS)


def volunteer(world, number):
    """Is ended or removed, and then appears in lists that say nothing of that."""
    random, reference = world.random, f"V{number}"
    row = {"reference": reference, "kind": "volunteer", "first_name": "Denzil", "last_name": f"Example{number}"}
    row |= {"start": world.in_days(-60)}
    world.send([row | {"end": ""}])
    is_open = True
    for night in range(NIGHTS):
        yield Expected(f"N-{reference}", is_open)
        action = random.choice(["end", "remove", "return", "address", "address"])
        if action == "address":
            world.send([row | {"email": f"{reference.lower()}.{night}@mail.example"}])
        else:
            columns = {"end": {"end": world.in_days(-1)}, "remove": {"action": "remove"}, "return": {"end": ""}}
            world.send([row | columns[action]])
            is_open = action == "return"


def applicant(world, _):
    """Has an offer that may be long past, and is put off, hired late or never heard of again."""
    random, esr = world.random, world.trust.esr
    start, is_hired = world.in_days(random.choice([-700, -40, -30, -29, -20, -5, 10])), False
    person = esr.add_applicant(start)
    for _ in range(NIGHTS):
        yield Expected(person, is_hired or (world.day - start).days < OFFER_DAYS)
        action = "nothing" if is_hired else random.choice(["hire", "put-off", *["nothing"] * 5])
        if action == "hire":
            esr.hire(person)
            is_hired = True
        elif action == "put-off":
            start = world.in_days(random.randint(-5, 5))
            esr.edit_assignment(person, projected_hire_date=format_day(start))


def starter(world, number):
    """Has an address that HR replaces, removes or also gives to a colleague, before or after someone signs in."""
    random, trust = world.random, world.trust
    person, colleague = trust.esr.add_employee(world.in_days(-1)), trust.employ()
    address = f"mailbox{number}@trust.example"
    edit_person(trust, person, office_email=address, contact_email="")
    for night in range(NIGHTS):
        yield Expected(person, is_open=True, address=address or NO_ADDRESS, password_known_to=address)
        action = random.choice(["replace", "replace", "remove", "share", "sign-in", "nothing"])
        if action == "replace":
            address = f"mailbox{number}.{night}@trust.example"
            edit_person(trust, person, office_email=address)
        elif action == "remove" and address:
            address = ""
            edit_person(trust, person, office_email="")
        elif action == "share" and address:
            edit_person(trust, colleague, office_email=address)
            address = ""
        elif action == "sign-in" and address:
            trust.lms.edit_account(trust.account(person), lastaccess=int(trust.clock.now().timestamp()))


def list_differences(trust, expected):
    account = trust.lms.account(trust.account(expected.person))
    if (account is not None and not account.suspended) != expected.is_open:
        yield f"should be {'open' if expected.is_open else 'closed'}"
    elif expected.is_open:
        address = NO_ADDRESS if account.email.endswith(".invalid") else account.email
        if expected.address not in (None, address):
            yield f"has the address {address}, not {expected.address}"
        known_to = trust.lms.password_known_to(account.id)
        if expected.password_known_to not in (None, known_to):
            yield f"has a password that is known to '{known_to}', not '{expected.password_known_to}'"


@pytest.mark.parametrize("seed", list_seeds("1"))
def test_access_follows_what_the_sources_still_say(trust, seed):
    # The limits have histories of their own. Here most people change in a week.
    trust.settings["accounts"] = {"max_suspensions_always": 1000}
    trust.settings["surges"] = {"max_updates_always": 1000}
    world = World(trust, Random(seed))
    kinds = (student, student, volunteer, applicant, starter)
    scripts = [kind(world, number) for number, kind in enumerate(kinds * PEOPLE_PER_SCRIPT)]
    for night in range(NIGHTS):
        world.is_after_gap = night % 2 == 1
        world.day = trust.clock.today() + timedelta(days=LONG_STEP_DAYS if world.is_after_gap else 1)
        trust.clock.set(trust.clock.now() + (world.in_days(-1) - trust.clock.today()))
        expectations = [next(script) for script in scripts]
        world.save_lists()
        trust.run_nights()
        problems = [f"{item.person} {text}" for item in expectations for text in list_differences(trust, item)]
        assert problems == [], f"night {night}, {world.day}"
