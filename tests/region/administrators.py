"""One trust's administrators keep its catalogue. They tell nobody, and never look at the bridge.

A change is a generator that does one step before each ``yield``. Days may pass between its steps.
"""

from collections.abc import Callable, Iterator
from datetime import date
from functools import partial
from itertools import count

from tests.region import course_names, rates
from tests.region.catalogue import EVERYONE, NOBODY, Change, Entry
from tests.region.diary import DAY, Diary, Dice
from tests.region.findings import Findings
from tests.region.hospital import Hospital

Steps = Iterator[None]


class Administrators:
    def __init__(self, hospital: Hospital, diary: Diary, dice: Dice, findings: Findings, pace: rates.Pace) -> None:
        self._hospital = hospital
        self._lms = hospital.lms
        self._diary = diary
        self._dice = dice
        self._findings = findings
        self._pace = pace
        self._numbers = count(1)
        self._slogans = list(course_names.SLOGANS)
        self._plans: list[Callable[[Change], Steps]] = []

    def establish(self) -> None:
        """Add years of hidden versions of the mapped courses, and local ones up to the catalogue's size."""
        for current in list(self._lms.catalogue):
            (course,) = current.teaches
            for year in range(rates.GO_LIVE.year - self._pace.old_years, rates.GO_LIVE.year):
                idnumber = "" if self._dice.happens(rates.WITHOUT_ID_NUMBER) else f"{course}-{year}"
                self._lms.add(Entry(f"{current.name} {year}", idnumber, current.teaches, is_hidden=True))
        for name in (*course_names.MISLEADING, *course_names.LOCAL)[: self._pace.entries - len(self._lms.catalogue)]:
            self._add_local(name)
        self._diary.plan(rates.GO_LIVE, self._begin_change)

    def live(self) -> None:
        """Do a day's work on the local courses."""
        local = [entry for entry in self._lms.catalogue if entry.is_visible and not entry.teaches]
        misleading = [entry for entry in local if entry.name.startswith(course_names.MISLEADING)]
        if not (self._hospital.can_learn and self._dice.happens(self._pace.daily_local_changes)):
            return
        entry = self._dice.choice(misleading if misleading and self._dice.happens(0.3) else local)
        self._findings.changes["of local courses"] += 1
        action = self._dice.choice(("copy", "copy", "rename", "renumber", "hide", "delete", "launch"))
        if action == "copy":
            self._launch(self._add_local(self._add_year(entry.name)))
            self._lms.hide(entry)
        elif action == "rename":
            self._lms.rename(entry, self._add_year(entry.name))
        elif action == "renumber":
            self._lms.change_idnumber(entry, self._make_idnumber("LOC"))
        elif action == "hide":
            self._lms.hide(entry)
        elif action == "delete":
            self._lms.delete(entry)
        else:
            self._launch(entry)

    def _add_local(self, name: str) -> Entry:
        idnumber = "" if self._dice.happens(rates.WITHOUT_ID_NUMBER) else self._make_idnumber("LOC")
        (kind,) = self._dice.choices(list(rates.LOCAL_KINDS), list(rates.LOCAL_KINDS.values()))
        return self._lms.add(Entry(name, idnumber, kind=kind))

    def _launch(self, entry: Entry) -> None:
        """Assign a local course to a few people, or sometimes to all."""
        hospital = self._hospital
        staff = hospital.list_settled(hospital.today, "staff")
        entry.launched_on = hospital.today
        for member in self._dice.draw_share(staff, self._dice.choice(rates.LOCAL_AUDIENCES)):
            for account in hospital.list_open_accounts(member):
                self._lms.assign_person(account, entry)

    def _begin_change(self) -> None:
        """The first change replaces a course. After that, every kind comes once before any comes again."""
        today = self._hospital.today
        kinds = [self._replace] * 3 + [self._split_people, self._merge_people, self._merge_subjects]
        kinds += [self._pilot, self._rename, self._renumber, self._pause, self._clear_out]
        if not self._plans:
            self._plans = self._dice.sample(kinds, len(kinds)) + [self._replace] * (today == rates.GO_LIVE)
        while self._plans:
            kind = self._plans.pop()
            change = Change(kind.__name__.strip("_").replace("_", " "), today)
            steps = kind(change)
            if next(steps, False) is None:  # it has found something to change
                self._findings.changes[change.kind] += 1
                self._hospital.changes.append(change)
                self._continue(change, steps)
                break
        self._diary.plan(today + self._dice.draw_days(self._pace.change_days), self._begin_change)

    def _continue(self, change: Change, steps: Steps) -> None:
        hospital = self._hospital
        corrected_on = max(entry.corrected_on for entry in self._lms.catalogue if entry.change is change)
        if not hospital.is_lms_reachable or hospital.exchanged_until <= corrected_on > date.min:
            self._diary.plan(hospital.today + DAY, self._continue, change, steps)
        elif next(steps, False) is None:
            gap = self._dice.draw_days(self._pace.step_days) * self._dice.happens(rates.GAP_BETWEEN_STEPS)
            self._diary.plan(hospital.today + gap, self._continue, change, steps)
        else:
            change.is_done = True

    def _list_free(self) -> list[Entry]:
        """Return the courses on offer whose subjects have no change under way."""
        national = [entry for entry in self._lms.catalogue if entry.teaches]
        busy = {rates.UNCHANGED_COURSE}
        for entry in national:
            if entry.change in self._hospital.changes:
                busy.update(entry.teaches)
        free = [entry for entry in national if entry.is_offered and busy.isdisjoint(entry.teaches)]
        return self._dice.sample(free, len(free))

    def _claim(self, change: Change, *entries: Entry) -> Steps:
        for entry in entries:
            entry.change = change
        yield

    def _replace(self, change: Change) -> Steps:
        for old in self._list_free()[:1]:
            yield from self._claim(change, old)
            new = self._design(old.teaches, old)
            new.needs_retraining = self._dice.happens(rates.RETRAINING)
            yield from self._hand_over(change, [old], {new: old.audience})

    def _split_people(self, change: Change) -> Steps:
        for old in [entry for entry in self._list_free() if entry.audience == EVERYONE][:1]:
            yield from self._claim(change, old)
            parts = {self._design(old.teaches, old, half=half): frozenset({half}) for half in EVERYONE}
            yield from self._hand_over(change, [old], parts)

    def _pilot(self, change: Change) -> Steps:
        """Half of the staff move to a new version, and the others keep the old one."""
        for old in [entry for entry in self._list_free() if entry.audience == EVERYONE][:1]:
            yield from self._claim(change, old)
            new = self._design(old.teaches, old)
            yield from self._create(change, new)
            moves = [
                partial(self._assign, change, new, frozenset({0})),
                partial(self._assign, change, old, frozenset({1})),
            ]
            for move in self._dice.sample(moves, len(moves)):
                yield from move()

    def _merge_people(self, change: Change) -> Steps:
        halves = [entry for entry in self._list_free() if entry.audience != EVERYONE]
        olds = [entry for entry in halves if entry.teaches == halves[0].teaches]
        if len(olds) == len(EVERYONE):
            yield from self._claim(change, *olds)
            yield from self._hand_over(change, olds, {self._design(olds[0].teaches, *olds): EVERYONE})

    def _merge_subjects(self, change: Change) -> Steps:
        whole = [entry for entry in self._list_free() if entry.audience == EVERYONE and len(entry.teaches) == 1]
        olds = [entry for entry in whole if entry.months == 12][:2]
        if len(olds) > 1:
            yield from self._claim(change, *olds)
            yield from self._hand_over(change, olds, {self._design(olds[0].teaches + olds[1].teaches, *olds): EVERYONE})
            self._plans.insert(-2, self._split_subjects)

    def _split_subjects(self, change: Change) -> Steps:
        for old in [entry for entry in self._list_free() if len(entry.teaches) > 1 and entry.audience == EVERYONE][:1]:
            yield from self._claim(change, old)
            yield from self._hand_over(
                change, [old], {self._design((course,), old): EVERYONE for course in old.teaches}
            )

    def _rename(self, change: Change) -> Steps:
        change.max_questions = 0
        for entry in self._list_free()[:1]:
            yield from self._claim(change, entry)
            name = self._draw_name(entry.teaches)
            self._note(change, f"rename {entry} to {name}")
            self._lms.rename(entry, name)

    def _renumber(self, change: Change) -> Steps:
        change.max_questions = 0
        for entry in self._list_free()[:1]:
            yield from self._claim(change, entry)
            self._set_idnumber(change, entry, self._make_idnumber("STAT"))

    def _pause(self, change: Change) -> Steps:
        """Hide a course while its content is corrected."""
        for entry in self._list_free()[:1]:
            yield from self._claim(change, entry)
            yield from self._hide(change, entry)
            self._note(change, f"show {entry}")
            self._lms.hide(entry, is_hidden=False)

    def _clear_out(self, change: Change) -> Steps:
        """Delete versions that nobody takes any more."""
        unused = [
            entry for entry in self._lms.catalogue if entry.teaches and not (entry.is_offered or entry.is_deleted)
        ]
        unused = [entry for entry in unused if entry.change not in self._hospital.changes]
        latest = sorted(unused, key=lambda entry: entry.id)[-1:]
        if entries := [*latest, *(entry for entry in unused[:1] if entry not in latest)]:
            yield from self._claim(change, *entries)
            for entry in entries:
                self._note(change, f"delete {entry}")
                self._lms.delete(entry)
                entry.deleted_on = self._hospital.today

    def _hand_over(self, change: Change, olds: list[Entry], news: dict[Entry, frozenset[int]]) -> Steps:
        """Build the new entries. Then assign them and retire the old ones, in any order."""
        for new in news:
            yield from self._create(change, new)
        how = self._dice.choice(rates.RETIREMENTS)
        moves = [partial(self._assign, change, new, audience) for new, audience in news.items()]
        if "hide" in how:
            moves += [partial(self._hide, change, old) for old in olds]
        if "unassign" in how:
            moves += [partial(self._assign, change, old, NOBODY) for old in olds]
        if len(olds) == len(news) == 1 and self._dice.happens(rates.ID_NUMBER_MOVED):
            moves.append(partial(self._move_idnumber, change, *olds, *news))
        self._dice.shuffle(moves)
        if "delete" in how:
            moves += [partial(self._delete, change, old) for old in olds]
        for move in moves:
            yield from move()

    def _design(self, teaches: tuple[str, ...], *olds: Entry, half: int | None = None) -> Entry:
        is_copy = len(olds) == 1 and olds[0].teaches == teaches and self._dice.happens(rates.NAME_KEPT)
        suffix = "" if half is None else f" ({course_names.HALVES[half]})"
        name = self._add_year(olds[0].name, suffix) if is_copy else self._draw_name(teaches, suffix)
        idnumber = "" if self._dice.happens(rates.WITHOUT_ID_NUMBER) else self._make_idnumber("STAT")
        return Entry(name, idnumber, teaches, replaces=olds)

    def _create(self, change: Change, entry: Entry) -> Steps:
        entry.change = change
        entry.added_on = self._hospital.today
        entry.unclear_before = max(max(old.counts_from, old.unclear_before) for old in entry.replaces)
        entry.name = self._make_unique(entry.name)
        is_namesake = any(_get_stem(old.name) == _get_stem(entry.name) for old in entry.replaces)
        entry.says_nothing = entry.looks_local = not (entry.has_telling_name or is_namesake)
        self._note(change, f"add {entry}")
        self._lms.add(entry)
        yield

    def _assign(self, change: Change, entry: Entry, audience: frozenset[int]) -> Steps:
        self._note(change, f"assign {entry} to {('nobody', 'half', 'everyone')[len(audience)]}")
        self._lms.set_audience(entry, audience)
        entry.assigned_on = self._hospital.today
        self._reveal_successors(entry)
        yield

    def _hide(self, change: Change, entry: Entry) -> Steps:
        self._note(change, f"hide {entry}")
        self._lms.hide(entry)
        self._reveal_successors(entry)
        yield

    def _delete(self, change: Change, entry: Entry) -> Steps:
        self._note(change, f"delete {entry}")
        self._lms.delete(entry)
        entry.deleted_on = self._hospital.today
        self._reveal_successors(entry)
        yield

    def _reveal_successors(self, old: Entry) -> None:
        for entry in self._lms.catalogue:
            if old in entry.replaces:
                entry.looks_local = False

    def _move_idnumber(self, change: Change, old: Entry, new: Entry) -> Steps:
        idnumber = old.idnumber
        self._set_idnumber(change, old, self._dice.choice(("", self._make_idnumber("OLD"))))
        self._set_idnumber(change, new, idnumber)
        if not old.idnumber:  # its passes can no longer be sent, unless the team has it numbered again
            change.max_questions += 1
            old.settled_on = date.max
            old.looks_local = old.has_moved_idnumber = True
        new.has_moved_idnumber = True
        new.key = new.key or old.key
        yield

    def _set_idnumber(self, change: Change, entry: Entry, idnumber: str) -> None:
        self._note(change, f"number {entry} as '{idnumber}'")
        self._lms.change_idnumber(entry, idnumber)

    def _draw_name(self, teaches: tuple[str, ...], suffix: str = "") -> str:
        if self._slogans and self._dice.happens(rates.NAME_SAYS_NOTHING):
            return self._add_year(self._slogans.pop(), suffix)
        return self._add_year(" and ".join(self._dice.choice(course_names.TITLES[key]) for key in teaches), suffix)

    def _add_year(self, name: str, suffix: str = "") -> str:
        return self._make_unique(f"{_get_stem(name)} {self._hospital.today.year + 1}{suffix}")

    def _make_unique(self, name: str) -> str:
        taken = {name for entry in self._lms.catalogue for name in (entry.name, *entry.former_names)}
        names = (name if number == 1 else f"{name} v{number}" for number in count(1))
        return next(name for name in names if name not in taken)

    def _make_idnumber(self, prefix: str) -> str:
        return f"{prefix}-{next(self._numbers)}"

    def _note(self, change: Change, step: str) -> None:
        change.note(self._hospital.today, step)


def _get_stem(name: str) -> str:
    return name.partition(" 20")[0]
