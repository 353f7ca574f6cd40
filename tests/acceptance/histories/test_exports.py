"""Random histories of an LMS's completion exports and of staff lists, which omit, contradict and arrive late.

The oracle reads the files in the order of their dates, and knows nothing else of the bridge's rules.
"""

import os
from dataclasses import dataclass, replace
from datetime import date, timedelta
from random import Random

import pytest

from tests.acceptance.trust import CERTIFICATIONS
from tests.support.sweeps import list_seeds

FILE_DAYS = 5
MAX_DELAY = 2
QUIET_NIGHTS = 2
PEOPLE = 12
SPELLINGS = ("%Y%m%d", "%Y-%m-%d", "%d.%m.%Y", "%d %b %Y", "%d%m%Y_0230", "%B %d, %Y", "%d-%m-%y")
COURSES = {name: competence for competence, (name, _) in CERTIFICATIONS.items()}
EXPORT_HEADINGS = "reference,employee_number,certification_idnumber,completed_at,expires_on,method,withdrawn"
LIST_HEADINGS = "Assignment Number,Organisation Name,Position Title,Assignment Start Date,Assignment Status"
WITHOUT_POSTS = "extends: esr-cstf\nrouting: {ASA: none, ASD: none, POA: none, POD: none, ORA: none, ORD: none}\n"


@dataclass(frozen=True)
class Pass:
    reference: str
    number: str
    course: str
    day: date
    expiry: str = ""
    method: str = ""
    withdrawn: str = ""

    @property
    def line(self):
        return f"{self.reference},{self.number},{self.course},{self.day},{self.expiry},{self.method},{self.withdrawn}"

    @property
    def is_readable(self):
        return not self.expiry and self.number.isdecimal()


@dataclass(frozen=True)
class Post:
    number: str
    position: str
    start: str = ""

    @property
    def line(self):
        return f"{self.number},Ward A,{self.position},{self.start},Active Assignment"


@dataclass(frozen=True)
class Export:
    """A file of the story's day ``written``, which is saved on its day ``saved``."""

    written: int
    saved: int
    rows: tuple


def choose_delay(random):
    return random.choice((0, 0, *range(1, MAX_DELAY + 1)))


def generate_passes(random, numbers, first_day):
    """Yield passes as they are first entered, perhaps with one mistake, and as they are corrected or withdrawn."""
    free = [(number, course) for number in numbers for course in COURSES]
    random.shuffle(free)

    def take(fits):
        place = next(filter(fits, free), None)
        free[:] = [other for other in free if other != place]
        return place

    for index in range(len(numbers)):
        number, course = free.pop()
        right = Pass(f"C{700 + index}", number, course, first_day - timedelta(days=random.randrange(30, 90)))
        mistake = random.choice(("", "withdrawn", "day", "nobody", "word", "somebody", "course", "expiry", "method"))
        wrong = right
        if mistake == "withdrawn":
            right = replace(right, withdrawn="yes")
        elif mistake == "day":
            wrong = replace(right, day=right.day + timedelta(days=random.choice((-10, 10))))
        elif mistake in ("nobody", "word"):
            wrong = replace(right, number=f"9{number}" if mistake == "nobody" else f"{number}x")
        elif mistake == "somebody" and (other := take(lambda place, course=course: place[1] == course)):
            wrong = replace(right, number=other[0])
        elif mistake == "course" and (other := take(lambda place, number=number: place[0] == number)):
            wrong = replace(right, course=other[1])
        elif mistake == "expiry":
            wrong = replace(right, expiry="31/02/2031")
        elif mistake == "method":
            wrong = right = replace(right, method="#N/A")
        yield wrong, right


def generate_exports(random, numbers, first_day):
    """Return each day's export."""
    passes = generate_passes(random, numbers, first_day)
    stories = [(*sorted(random.sample(range(FILE_DAYS), 2)), wrong, right) for wrong, right in passes]
    exports = []
    for day in range(FILE_DAYS):
        # An export always has the day's news, and usually repeats the rest.
        rows = [
            right if day >= corrected else wrong
            for entered, corrected, wrong, right in stories
            if day in (entered, corrected) or (day > entered and random.random() < 0.7)
        ]
        random.shuffle(rows)
        exports.append(Export(day, day + choose_delay(random), tuple(rows)))
    return exports


def expect_training(exports, numbers):
    """Return what counts: the last readable row of each reference."""
    rows = [row for export in sorted(exports, key=lambda export: export.written) for row in export.rows]
    last = {row.reference: row for row in rows if row.is_readable}
    return {(row.number, row.course): row.day for row in last.values() if row.number in numbers and not row.withdrawn}


def generate_lists(random, numbers):
    """Return each day's staff list. The first is faultless, and the others each have one fault and one promotion."""
    posts = [Post(number, "Nurse") for number in numbers]
    lists = [Export(0, 0, tuple(posts))]
    for day in range(1, FILE_DAYS):
        promoted = random.randrange(len(posts))
        posts[promoted] = replace(posts[promoted], position=f"Sister {day}")
        rows, chosen = list(posts), random.randrange(len(posts) - 2)
        fault = random.choice(("omitted", "omitted", "cut", "contradicted", "start"))
        if fault == "omitted":
            del rows[chosen]
        elif fault == "cut":
            del rows[-1]
        elif fault == "contradicted":
            rows.insert(chosen, replace(rows[chosen], position="Porter"))
        else:
            rows[promoted] = replace(rows[promoted], start="31/02/2020")
        lists.append(Export(day, day + choose_delay(random), tuple(rows)))
    return lists


def expect_positions(lists):
    """Return each person's position. A list counts unless a later one has come on an earlier night."""
    positions, previous = {}, None
    for current in sorted(lists, key=lambda export: (export.saved, export.written)):
        if previous and current.written < previous.written:
            continue
        listed = [row.number for row in current.rows]
        before = [row.number for row in previous.rows] if previous else listed
        may_be_cut = before[-1] not in listed
        positions = {key: name for key, name in positions.items() if key in listed or (may_be_cut and key in before)}
        positions |= {row.number: row.position for row in current.rows if listed.count(row.number) == 1}
        previous = current
    return positions


def save_files(trust, random, folder_name, headings, exports, day):
    """Save the files of a day in any order, each under the date on which it was written."""
    folder = trust.folder / trust.vpd / folder_name
    folder.mkdir(exist_ok=True)
    due = [export for export in exports if export.saved == day]
    random.shuffle(due)
    for place, export in enumerate(due):
        written_on = trust.clock.today() - timedelta(days=day - export.written)
        path = folder / f"{folder_name} {written_on:{random.choice(SPELLINGS)}}.csv"
        path.write_text("".join(f"{line}\n" for line in (headings, *(row.line for row in export.rows))))
        os.utime(path, (0, path.stat().st_mtime - 600 + place))


def employ_staff(trust):
    """Return the person IDs by employee number."""
    people = [trust.employ() for _ in range(PEOPLE)]
    return {trust.esr.details(person)["employee_number"]: person for person in people}


@pytest.mark.parametrize("seed", list_seeds("1"))
def test_esr_ends_with_what_the_exports_say_in_the_order_of_their_dates(trust, seed):
    random, people = Random(seed), employ_staff(trust)
    exports = generate_exports(random, list(people), trust.first_day)
    trust.run_nights()

    def read_esr():
        days = {
            (number, course): trust.esr.days(person, key)
            for number, person in people.items()
            for course, key in COURSES.items()
        }
        return {(*place, day) for place, held in days.items() for day in held}

    # ESR loads a night's file on the next, so it may still hold what was right until then.
    allowed = set()
    for day in range(FILE_DAYS + MAX_DELAY + QUIET_NIGHTS - 1):
        save_files(trust, random, "from-lms", EXPORT_HEADINGS, exports, day)
        trust.run_nights()
        assert read_esr() == allowed, f"night {day}"
        expected = expect_training([export for export in exports if export.saved <= day], people)
        allowed = {(*place, achieved) for place, achieved in expected.items()}

    certified = {
        (number, course): trust.lms.certified_on(trust.account(person), course)
        for number, person in people.items()
        for course in COURSES
    }
    assert {place: day for place, day in certified.items() if day} == expected
    report = trust.report["trusts"][trust.vpd]
    assert (report["parked"], report["dead_letters"], report["needs_somebody"]) == ([], {}, [])


@pytest.mark.parametrize("seed", list_seeds("1"))
def test_lms_has_the_posts_that_the_staff_lists_give_in_the_order_of_their_dates(trust, seed):
    random, people = Random(seed), employ_staff(trust)
    lists = generate_lists(random, list(people))
    profile = trust.folder / f"without-posts-{trust.vpd}.yaml"
    profile.write_text(WITHOUT_POSTS)
    trust.settings |= {"profile": profile.name, "posts": {"source": "staff-list"}, "accounts": {"jobs": True}}
    save_files(trust, random, "from-posts", LIST_HEADINGS, lists, 0)
    trust.run_nights()
    trust.run("people staff-list columns", "--save", "--why", "agreed", "--json")

    for day in range(1, FILE_DAYS + MAX_DELAY):
        save_files(trust, random, "from-posts", LIST_HEADINGS, lists, day)
        trust.run_nights()
        jobs = {
            (number, job.name) for number, person in people.items() for job in trust.lms.jobs(trust.account(person))
        }
        assert jobs == set(expect_positions([export for export in lists if export.saved <= day]).items()), (
            f"night {day}"
        )

    assert not any(trust.lms.account(trust.account(person)).suspended for person in people.values())
