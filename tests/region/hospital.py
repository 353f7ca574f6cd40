"""One trust of the region: its people, its ESR and its LMS, and what the two held this morning."""

from collections import Counter, defaultdict
from datetime import date, timedelta
from functools import partial
from pathlib import Path

from sandbox.esr.format import parse_day, parse_name
from tests.acceptance.esr import ScriptedEsr
from tests.region import rates
from tests.region.catalogue import Change, Entry
from tests.region.diary import is_working_day
from tests.region.people import NEVER, LoggedPass, Member, Training
from tests.region.sites import Account, Lms

COURSE_BY_COMPETENCE = {course.competence_id: name for name, course in rates.COURSES.items()}


class Hospital:
    def __init__(self, esr: ScriptedEsr, lms: Lms, folder: Path, clock, *, has_daily_files: bool) -> None:
        self.vpd = folder.name
        self.esr = esr
        self.lms = lms
        self.members: list[Member] = []
        self.by_person_id: dict[str, Member] = {}
        self.by_idnumber: dict[str, Member] = {}
        self.accounts: dict[Member | None, list[Account]] = defaultdict(list)
        self.in_esr: dict[Member, dict[Training, date]] = defaultdict(dict)
        """Each achievement's expiry, as of ESR's last file."""
        self.repeats_in_esr: Counter[Member] = Counter()
        self.pass_log: list[LoggedPass] = []
        self.outages: Counter[str] = Counter()
        """How many faults cause each: ``feed``, ``loading``, ``maintenance``, ``secret`` or ``backup``."""
        self.is_disturbed = False
        """Whether a fault is under way, or files have yet to be exchanged after its repair."""
        self.loses_next_file = False
        self.finds_lost_files = False
        """Whether they come with ESR's next file."""
        self.has_file_after_gap = False
        self.lost_files: dict[Path, bytes] = {}
        self.links_due: dict[Member, date] = {}
        """The day on which the team will answer the question about each one's account."""
        self.last_file_on = date.min
        self.exchanged_until = date.min
        """What happened before this day has had time to reach the other system."""
        self.file_days: list[date] = []
        self.mass_leaving_days: set[date] = set()
        self.mass_training: set[Training] = set()
        """The course and day of each staged accident. Real training of the same day is part of its batch."""
        self.changes: list[Change] = []
        """The changes of the catalogue that are under way."""
        self._has_daily_files = has_daily_files
        self._folder = folder
        self._owners: dict[int, Member | None] = {}
        self._password_addresses: set[str] = set()
        self._clock = clock
        self._lms_read_on = date.min
        self._restored_on = date.min
        self._after_restore = []
        self._suspended_by_restore: set[int] = set()
        (folder / "from-esr").mkdir(parents=True)

    @property
    def today(self) -> date:
        return self._clock.today()

    @property
    def can_learn(self) -> bool:
        """After a restore, the site stays closed until the bridge has run."""
        return not self.outages["maintenance"] and self._lms_read_on > self._restored_on

    @property
    def is_lms_reachable(self) -> bool:
        return not (self.outages["maintenance"] or self.outages["secret"])

    @property
    def awaits_restore(self) -> bool:
        """Whether what is done in the LMS now will be lost. The truth could not follow a catalogue that goes back."""
        return bool(self.outages["backup"])

    def when_not_restoring(self, action, *arguments, **options) -> None:
        self._after_restore.append(partial(action, *arguments, **options))
        if not self.awaits_restore:
            self._catch_up()

    def restore_lms(self, backup: str) -> None:
        were_open = {account.id for account in self.lms.read_accounts() if account.is_open}
        self.lms.site.restore(backup)
        self._restored_on = self.today
        restored = self.lms.read_accounts()
        self._suspended_by_restore = were_open & {account.id for account in restored if not account.is_open}
        surviving = {account.id for account in restored}
        self._owners = {key: owner for key, owner in self._owners.items() if key in surviving}
        self._catch_up()
        self.observe_lms(is_morning=False)

    def _catch_up(self) -> None:
        while self._after_restore:
            self._after_restore.pop(0)()

    def register(self, member: Member, person_id: str) -> None:
        """Note the numbers of a record, by which its account is recognised when it first appears."""
        self.by_person_id[person_id] = member
        self.by_idnumber[f"{self.vpd}-{person_id}"] = member
        if number := self.esr.details(person_id).get("employee_number"):
            self.by_idnumber[number] = member

    def list_settled(self, today: date, *groups: str) -> list[Member]:
        """Return those who are neither arriving nor leaving."""
        working = [member for member in self.members if member.group in groups and member.works_on(today)]
        return [member for member in working if not member.is_moving and member.employment.hire_entered_on < today]

    def enter_in_esr(self, member: Member, training: Training) -> str:
        member.entered[training] = NEVER
        competence_id = rates.COURSES[training.course].competence_id
        return self.esr.add(member.person_id, competence_id, training.day, training.expires_on)

    def log_pass(self, member: Member, entry: Entry, day: date, *, is_mistake: bool = False) -> None:
        self.pass_log.append(LoggedPass(member, entry, day, is_mistake))
        if not is_mistake:
            entry.passed[member] = day

    def read_esr_training(self, member: Member) -> set[Training]:
        return {_to_training(row) for row in self.esr.inspect().achievements(member.person_id)}

    def run_esr(self) -> None:
        now = self._clock.now()
        today = now.date()
        if not self._has_daily_files and not is_working_day(today):
            return
        outgoing = self._folder / "from-esr"
        if not self.outages["loading"]:
            self.esr.confirm_completions(self._folder / "to-esr", outgoing, now - timedelta(hours=8))
        if self.outages["feed"]:
            return
        if not self.file_days:
            self.esr.write_full(outgoing, today)
        elif self.esr.write_requested(outgoing, now):
            self.lost_files.clear()  # a full file overtakes them
        else:
            self._write_changes(outgoing)
        if self.finds_lost_files:
            self._send_lost_files()
        if self.lost_files:
            return
        if not self.outages["loading"]:
            self.exchanged_until = self._lms_read_on
        self.last_file_on = today
        self.file_days.append(today)
        self._observe_esr(today)

    def _write_changes(self, outgoing: Path) -> None:
        self.esr.write_changes(outgoing, self.today, with_faults=False)
        if self.loses_next_file:
            self.loses_next_file = False
            (path,) = outgoing.glob(f"*_CSC_{self.today:%Y%m%d}_*")
            self.lost_files[path] = path.read_bytes()
            path.unlink()
        elif self.lost_files:
            self.has_file_after_gap = True

    def _send_lost_files(self) -> None:
        for path, content in self.lost_files.items():
            path.write_bytes(content)
        self.lost_files.clear()
        self.has_file_after_gap = self.finds_lost_files = False

    def is_cut_off(self) -> bool:
        """Whether the bridge can tell that it does not know what one side holds."""
        return not self.is_lms_reachable or (self.has_file_after_gap and bool(self.lost_files))

    def was_lms_read_today(self) -> bool:
        return self._lms_read_on == self.today

    def has_sent(self, entered_on: date) -> bool:
        return entered_on < self.last_file_on

    def has_file_for_esr(self, after: date) -> bool:
        names = (parse_name(path.name) for path in (self._folder / "to-esr").glob("*_CMP_*.DAT"))
        return any(name.day > after for name in names)

    def observe_lms(self, *, is_morning: bool = True) -> None:
        if self.is_lms_reachable and is_morning:
            self._lms_read_on = self.today
        self.accounts.clear()
        for account in self.lms.read_accounts():
            owner = self._owners.setdefault(account.id, self.by_idnumber.get(account.idnumber))
            self.accounts[owner].append(account)
        self._password_addresses = self.lms.list_password_addresses()

    def list_open_accounts(self, member: Member) -> list[Account]:
        return [account for account in self.accounts[member] if account.is_open]

    def list_lost_accounts(self, member: Member) -> list[Account]:
        """Return those that a restore has suspended again. They keep their training."""
        return [account for account in self.accounts[member] if account.id in self._suspended_by_restore]

    def find_usable_account(self, member: Member) -> Account | None:
        """Return an open account that they have used before, or whose password went to an address of their own."""
        has_password = bool({member.home_address, member.work_address} & self._password_addresses)
        for account in self.list_open_accounts(member):
            if account.is_used or has_password:
                return account
        return None

    def _observe_esr(self, today: date) -> None:
        self.in_esr.clear()
        self.repeats_in_esr.clear()
        for row in self.esr.inspect().records_on("CMA", today):
            if "person_id" in row:
                member = self.by_person_id[row["person_id"]]
                self.repeats_in_esr[member] += _to_training(row) in self.in_esr[member]
                self.in_esr[member][_to_training(row)] = parse_day(row["date_to"])


def _to_training(row: dict[str, str]) -> Training:
    return Training(COURSE_BY_COMPETENCE[row["competence_id"]], parse_day(row["date_from"]))
