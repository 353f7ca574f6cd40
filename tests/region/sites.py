"""The two products as the region uses them. They are read from their tables, and not through the plugins' services."""

from collections import defaultdict
from dataclasses import dataclass, field
from datetime import date

from sandbox import database
from sandbox.established import run_own_import
from sandbox.own_feeds import ORGANISATION_FRAMEWORK, POSITION_FRAMEWORK
from tests.acceptance.site_interface import to_day, to_timestamp
from tests.region import rates
from tests.region.people import Training


@dataclass
class Account:
    id: int
    idnumber: str
    username: str
    first_name: str
    last_name: str
    is_open: bool
    is_used: bool
    assigned: set[str] = field(default_factory=set)
    due: set[str] = field(default_factory=set)
    """The courses that the learner is asked to take."""
    valid_until: dict[str, date] = field(default_factory=lambda: defaultdict(lambda: date.min))
    training: set[Training] = field(default_factory=set)


class Lms:
    ASSIGNMENTS: str
    COMPLETIONS: str

    def __init__(self, site, state) -> None:
        self.site = site
        self.assigns = True
        self._state = state
        for name, course in rates.COURSES.items():
            site.add_certification(name, course.months // 12)
        self._built_in_users = len(site.accounts())

    def read_accounts(self) -> list[Account]:
        query = (
            "select id, idnumber, username, firstname, lastname, not suspended, lastaccess > 0 from user where id > ?"
        )
        accounts = {row["id"]: Account(*row) for row in self._execute(query, self._built_in_users)}
        for user, course, is_due in self._execute(self.ASSIGNMENTS):
            accounts[user].assigned.add(course)
            if is_due:
                accounts[user].due.add(course)
        for user, course, completed, expires, is_shown in self._execute(self.COMPLETIONS):
            account = accounts[user]
            account.training.add(Training(course, to_day(completed)))
            if is_shown:
                account.valid_until[course] = max(account.valid_until[course], to_day(expires) or date.max)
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

    ASSIGNMENTS = (
        "select userid, idnumber, state <> 'certified' from certif_completion join certif c on c.id = certifid"
    )
    COMPLETIONS = """
        select userid, idnumber, completed, expires, 1 from certif_completion join certif c on c.id = certifid
        where completed union all
        select userid, idnumber, completed, expires,
            not exists (select 1 from certif_completion n where (n.userid, n.certifid) = (h.userid, h.certifid))
        from certif_history h join certif c on c.id = certifid where completed
    """

    def __init__(self, site, esr) -> None:
        super().__init__(site, site.totara.path)
        self._esr = esr
        client = site.lms_settings["graphql"]
        self.init_options = ["--lms", "totara", "--client-id", client["client_id"]]
        self.init_options += ["--lms-secret-file", client["client_secret_file"]]
        for course in rates.COURSES:
            self._assign(course)

    def run_cron(self, today: date) -> None:
        if not self.site.totara.settings.cron_stopped:
            self.site.run_cron()

    def complete(self, account: Account, training: Training) -> None:
        self.site.totara.learner_studies(account.username, training.course, to_timestamp(training.day), "activity")

    def redate(self, account: Account, training: Training, day: date) -> None:
        """Save a day in the completion editor, with the expiry that follows from it."""
        self.site.redate(account.id, training.course, training.day, day)

    def enter_by_hand(self, account: Account, training: Training) -> None:
        """Certify without completing the course, from which cron would certify again after a removal."""
        self.site.complete(account.id, training.course, training.day)

    def add_history(self, account: Account, training: Training) -> None:
        self.site.totara.learner_completes(account.username, training.course, to_timestamp(training.day))

    def _assign(self, course: str) -> None:
        self.site.assign_group(course)


class TotaraWithJobFeed(Totara):
    """The trust's own HR Import finds accounts by employee number and gives them jobs, which assign the training."""

    def __init__(self, site, esr) -> None:
        super().__init__(site, esr)
        site.totara.add_framework("organisation", ORGANISATION_FRAMEWORK)
        site.totara.add_framework("position", POSITION_FRAMEWORK)

    def run_cron(self, today: date) -> None:
        if self.assigns:
            run_own_import(self.site.totara, self._esr, today, users=False)
        super().run_cron(today)

    def _assign(self, course: str) -> None:
        positions = [row["position_id"] for row in self._esr.records_on("POA", rates.GO_LIVE)]
        self.site.assign_group(course, "post-holders", ",".join(positions))


class Moodle(Lms):
    """A cohort of all open accounts is enrolled, and the plugin resets a course a month before it expires."""

    ASSIGNMENTS = """
        select user, idnumber, completed is null from enrolment join course c on c.id = course
        left join completion using (course, user) where method = 'cohort'
    """
    COMPLETIONS = """
        select user, idnumber, completed, expires, 1 from plugin_record join course c on c.id = course
        where state in ('current', 'history', 'reset')
    """
    _ENROL = """
        insert or ignore into enrolment select c.id, u.id, 'cohort', ? from course c, user u
        where u.id > ? and not suspended
    """

    def __init__(self, site, esr) -> None:
        super().__init__(site, site._state)
        self.init_options = ["--lms", "moodle", "--lms-secret-file", site.lms_settings["token_file"]]
        site.moodle.plugin.set_up(framework=site.framework, renewal_days=rates.RENEWAL_WINDOW_DAYS - 1)

    def run_cron(self, today: date) -> None:
        if self.assigns:
            self._execute(self._ENROL, int(self.site.moodle.clock()), self._built_in_users)
        self.site.moodle.courses.run_cron()
        self.site.moodle.plugin.check_completions()
        self.site.run_cron()

    def complete(self, account: Account, training: Training) -> None:
        course = self.site._find_course(training.course)
        self.site.moodle.courses.complete_activity(course, account.id, at=to_timestamp(training.day))

    def redate(self, account: Account, training: Training, day: date) -> None:
        """Correct the day on the learner's training record."""
        course = self.site._find_course(training.course)
        self.site.moodle.plugin.correct(course, account.id, str(training.day), to_timestamp(day))

    add_history = enter_by_hand = complete
