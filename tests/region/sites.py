"""The two products as the region uses them. They are read from their tables, and not through the plugins' services."""

from collections import defaultdict
from dataclasses import dataclass, field
from datetime import date

from sandbox import database
from sandbox.established import run_own_import
from sandbox.own_feeds import ORGANISATION_FRAMEWORK, POSITION_FRAMEWORK
from tests.acceptance.site_interface import to_day, to_timestamp
from tests.region import course_names, rates
from tests.region.catalogue import EVERYONE, NOBODY, Entry


@dataclass
class Account:
    id: int
    idnumber: str
    username: str
    first_name: str
    last_name: str
    is_open: bool
    is_used: bool
    assigned: set[Entry] = field(default_factory=set)
    """What the learner sees."""
    due: set[Entry] = field(default_factory=set)
    """What the learner is asked to take."""
    valid_until: dict[Entry, date] = field(default_factory=lambda: defaultdict(lambda: date.min))
    records: set[tuple[Entry, date]] = field(default_factory=set)


class Lms:
    """A site, with its catalogue. The queries give an entry as its table and its ID there."""

    ASSIGNMENTS: str
    COMPLETIONS: str

    def __init__(self, site, state) -> None:
        self.site = site
        self.assigns = True
        self.catalogue: list[Entry] = []
        self._state = state
        self._entries: dict[tuple[str, int], Entry] = {}
        self._built_in_users = len(site.accounts())
        for course in rates.COURSES:
            entry = self.add(Entry(course_names.TITLES[course][0], course, (course,), settled_on=date.min))
            self.set_audience(entry, EVERYONE)

    def add(self, entry: Entry) -> Entry:
        table = self._create(entry)
        ((entry.id,),) = self._execute(f"select max(id) from {table}")
        entry.key = entry.idnumber
        self._entries[table, entry.id] = entry
        self.catalogue.append(entry)
        if entry.is_hidden:
            self.hide(entry)
        return entry

    def rename(self, entry: Entry, name: str) -> None:
        self.site.rename(entry.label, name)
        entry.former_names.add(entry.name)
        entry.name = name

    def change_idnumber(self, entry: Entry, idnumber: str) -> None:
        self.site.change_idnumber(entry.label, idnumber)
        entry.idnumber = idnumber

    def hide(self, entry: Entry, *, is_hidden: bool = True) -> None:
        self.site.hide(entry.label, is_hidden=is_hidden)
        entry.is_hidden = is_hidden

    def delete(self, entry: Entry) -> None:
        self.site.delete(entry.label)
        entry.is_deleted = True
        entry.audience = NOBODY

    def find_entry(self, name: str) -> Entry | None:
        return next((entry for entry in self.catalogue if name in (entry.name, *entry.former_names)), None)

    def list_offered(self, course: str) -> list[Entry]:
        return [entry for entry in self.list_teaching(course) if entry.is_offered]

    def list_teaching(self, course: str) -> list[Entry]:
        return [entry for entry in self.catalogue if course in entry.teaches]

    def read_accounts(self) -> list[Account]:
        query = (
            "select id, idnumber, username, firstname, lastname, not suspended, lastaccess > 0 from user where id > ?"
        )
        accounts = {row["id"]: Account(*row) for row in self._execute(query, self._built_in_users)}
        for user, table, key, is_due in self._execute(self.ASSIGNMENTS):
            entry = self._entries[table, key]
            if entry.is_visible:
                accounts[user].assigned.add(entry)
            if entry.is_visible and is_due:
                accounts[user].due.add(entry)
        for user, table, key, completed, expires, is_shown in self._execute(self.COMPLETIONS):
            account, entry = accounts[user], self._entries[table, key]
            account.records.add((entry, to_day(completed)))
            if is_shown:
                account.valid_until[entry] = max(account.valid_until[entry], to_day(expires) or date.max)
        return list(accounts.values())

    def list_password_addresses(self) -> set[str]:
        return {
            address for (address,) in self._execute("select address from mail where subject like '%New user account'")
        }

    def sign_in(self, account: Account, day: date) -> None:
        self._execute("update user set lastaccess = ? where id = ?", to_timestamp(day), account.id)

    def _execute(self, query, *values):
        with database.transaction(self._state) as db:
            return db.execute(query, values).fetchall()


class Totara(Lms):
    """An audience of all open accounts assigns the training."""

    ASSIGNMENTS = """
        select userid, 'certif', certifid, state <> 'certified' from certif_completion
        union all select userid, 'learning', learningid, not completed from learning_work
    """
    COMPLETIONS = """
        select userid, 'certif', certifid, completed, expires, 1 from certif_completion where completed
        union all select userid, 'certif', certifid, completed, expires,
            not exists (select 1 from certif_completion n where (n.userid, n.certifid) = (h.userid, h.certifid))
        from certif_history h where completed
        union all select userid, 'learning', learningid, completed, 0, 1 from learning_work where completed
    """
    _FILL_HALVES = """
        insert into audience_member select 'half ' || (id % 2), id from user where id > ? and not suspended
    """

    def __init__(self, site, esr) -> None:
        self._esr = esr
        super().__init__(site, site.totara.path)
        client = site.lms_settings["graphql"]
        self.init_options = ["--lms", "totara", "--client-id", client["client_id"]]
        self.init_options += ["--lms-secret-file", client["client_secret_file"]]

    def set_reachable(self, *, is_reachable: bool) -> None:
        self.site.totara.settings.client_disabled = not is_reachable

    def run_cron(self, today: date) -> None:
        if not self.site.totara.settings.cron_stopped:
            if self.assigns:
                self._execute("delete from audience_member")
                self._execute(self._FILL_HALVES, self._built_in_users)
            self.site.run_cron()

    def delete(self, entry: Entry) -> None:
        """These administrators delete a certification's course with it."""
        super().delete(entry)
        for (idnumber,) in self._execute("select idnumber from learning where idnumber like 'Part of certification %'"):
            self.site.delete(idnumber)

    def set_audience(self, entry: Entry, audience: frozenset[int]) -> None:
        entry.audience = audience
        self.site.unassign_groups(entry.label)
        if audience == EVERYONE:
            self._assign_everyone(entry)
        elif audience:
            self.site.assign_group(entry.label, "audience", f"half {min(audience)}")

    def assign_person(self, account: Account, entry: Entry) -> None:
        assign = self.site.assign if entry.kind == "certification" else self.site.enrol
        assign(account.id, entry.label)

    def complete(self, account: Account, entry: Entry, day: date) -> None:
        if entry.kind == "certification":
            username = self.site.account(account.id).username  # a link may have changed it since the morning
            self.site.totara.learner_studies(username, entry.label, to_timestamp(day), "activity")
        else:
            self.site.pass_learning(account.id, entry.label, day)

    def redate(self, account: Account, entry: Entry, old_day: date, day: date) -> None:
        """Save a day in the completion editor, with the expiry that follows from it."""
        self.site.redate(account.id, entry.label, old_day, day)

    def enter_by_hand(self, account: Account, entry: Entry, day: date) -> None:
        """Certify without completing the course, from which cron would certify again after a removal."""
        self.site.complete(account.id, entry.label, day)

    def add_history(self, account: Account, entry: Entry, day: date) -> None:
        if entry.kind == "certification":
            self.site.totara.learner_completes(account.username, entry.label, to_timestamp(day))
        else:
            self.complete(account, entry, day)

    def _create(self, entry: Entry) -> str:
        if entry.kind != "certification":
            self.site.add_learning(entry.kind, entry.name, entry.idnumber)
            return "learning"
        self.site.add_certification(entry.idnumber, entry.months // 12, name=entry.name)
        return "certif"

    def _assign_everyone(self, entry: Entry) -> None:
        self.site.assign_group(entry.label)


class TotaraWithJobFeed(Totara):
    """The trust's own HR Import finds accounts by employee number and gives them jobs, which assign the training."""

    _FILL_HALVES = f"{Totara._FILL_HALVES} and id in (select userid from job)"

    def __init__(self, site, esr) -> None:
        super().__init__(site, esr)
        site.totara.add_framework("organisation", ORGANISATION_FRAMEWORK)
        site.totara.add_framework("position", POSITION_FRAMEWORK)

    def run_cron(self, today: date) -> None:
        if self.assigns:
            run_own_import(self.site.totara, self._esr, today, users=False)
        super().run_cron(today)

    def _assign_everyone(self, entry: Entry) -> None:
        positions = [row["position_id"] for row in self._esr.records_on("POA", rates.GO_LIVE)]
        self.site.assign_group(entry.label, "post-holders", ",".join(positions))


class Moodle(Lms):
    """A cohort of all open accounts is enrolled, and the plugin resets a course a month before it expires."""

    ASSIGNMENTS = """
        select user, 'course', course, completed is null from enrolment
        left join completion using (course, user) where method = 'cohort'
    """
    COMPLETIONS = """
        select user, 'course', course, completed, expires, 1 from plugin_record
        where state in ('current', 'history', 'reset')
        union all select user, 'course', course, completed, 0, 1 from completion
        where completed and not exists (
            select 1 from plugin_record r where (r.user, r.course) = (completion.user, completion.course))
    """
    _ENROL = """
        insert or ignore into enrolment select ?, id, 'cohort', ? from user
        where id > ? and not suspended and id % 2 = ?
    """

    def __init__(self, site, esr) -> None:
        super().__init__(site, site._state)
        self.init_options = ["--lms", "moodle", "--lms-secret-file", site.lms_settings["token_file"]]
        site.moodle.plugin.set_up(framework=site.framework, renewal_days=rates.RENEWAL_WINDOW_DAYS - 1)

    def set_reachable(self, *, is_reachable: bool) -> None:
        self.site.moodle.faults.state = "" if is_reachable else "sitemaintenance"

    def run_cron(self, today: date) -> None:
        for entry in self.catalogue if self.assigns else ():
            for half in entry.audience:
                self._execute(self._ENROL, entry.id, int(self.site.moodle.clock()), self._built_in_users, half)
        self.site.moodle.courses.run_cron()
        self.site.moodle.plugin.check_completions()
        self.site.run_cron()

    def set_audience(self, entry: Entry, audience: frozenset[int]) -> None:
        """Removing a cohort unenrols its members."""
        entry.audience = audience
        for (user,) in self._execute("select user from enrolment where course = ? and method = 'cohort'", entry.id):
            if user % 2 not in audience:
                self.site.moodle.courses.unenrol(entry.id, user)

    def assign_person(self, account: Account, entry: Entry) -> None:
        self.site.moodle.courses.enrol(entry.id, account.id, "cohort")

    def complete(self, account: Account, entry: Entry, day: date) -> None:
        self.site.moodle.courses.complete_activity(entry.id, account.id, at=to_timestamp(day))

    def redate(self, account: Account, entry: Entry, old_day: date, day: date) -> None:
        """Correct the day on the learner's training record."""
        self.site.moodle.plugin.correct(entry.id, account.id, str(old_day), to_timestamp(day))

    def add_history(self, account: Account, entry: Entry, day: date) -> None:
        self.assign_person(account, entry)
        self.complete(account, entry, day)

    enter_by_hand = complete

    def _create(self, entry: Entry) -> str:
        self.site.add_certification(entry.idnumber, entry.months // 12 if entry.teaches else 0, name=entry.name)
        return "course"
