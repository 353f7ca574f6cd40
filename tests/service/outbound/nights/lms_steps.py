"""The steps of a history in which a learner or an administrator changes the LMS."""

from datetime import date

from tests.service.outbound.nights import world
from tests.service.outbound.nights.facts import select
from tests.service.outbound.nights.world import DAY, OWN, Topic, to_person


class LmsSteps:
    def train_in_lms(self, people, day):
        """Complete or correct the LMS's own certification, or without a day remove it."""
        for person, account in self._list_learners(people).items():
            old = self.truth.completions.pop(person, None)
            if old and day:
                self.site.redate(account.id, OWN, date.fromisoformat(old), date.fromisoformat(day))
            elif old:
                self.site.remove(account.id, OWN, date.fromisoformat(old))
            elif day:
                self.site.complete(account.id, OWN, date.fromisoformat(day))
            if day:
                self.truth.completions[person] = day
            self.truth.mistyped.discard(person)
            if day != old:
                self.oracle.unblock(Topic(other, "sent") for other in self.truth.list_records(person)[1:])

    def mistype_expiry(self, people):
        for person, account in self._list_learners(people).items():
            if person not in self.truth.completions:
                self.train_in_lms(person, DAY)
            self.site.assign(account.id, OWN)  # a completion that was written back assigns nobody
            self.site.edit_expiry(account.id, OWN, world.MISTYPED_EXPIRY)
            self.truth.mistyped.add(person)

    def edit_account(self, people, name, variant):
        for person, account in self._list_accounts(people).items():
            domain = "@lms.example" if name == "email" else ""
            self.site.edit_account(account.id, **{name: f"edited-{variant}{person}{domain}"})
        self.oracle.note_lost_or_regained()

    def toggle_suspension(self, people):
        for person, account in self._list_accounts(people).items():
            self.site.edit_account(account.id, suspended=not account.suspended)
            if not account.suspended:
                self.oracle.closed_by_hand.add(person)

    def delete_account(self, people):
        if not self._let_training_be_read():
            return
        for account in self._list_accounts(people).values():
            self.remove_jobs(to_person(account.idnumber))
            self.site.delete_account(account.id)
        self.oracle.note_lost_or_regained()

    def edit_jobs(self, people, variant):
        for account in self._list_accounts(people).values():
            for job in self.site.jobs(account.id):
                self.site.edit_job(account.id, job.idnumber, name=f"edited-{variant}")

    def remove_jobs(self, people):
        for account in self._list_accounts(people).values():
            for job in self.site.jobs(account.id):
                self.site.remove_job(account.id, job.idnumber)
        self.oracle.note_lost_or_regained()

    def edit_copies(self, people, edit):
        """Remove or redate the certification that came from ESR."""
        for account in self._list_accounts(people).values():
            for day in sorted(self.site.completions(account.id, "FIRE")):
                if edit == "remove":
                    self.site.remove(account.id, "FIRE", day)
                else:
                    self.site.redate(account.id, "FIRE", day, day.replace(month=2, day=min(day.day, 28)))
        self.oracle.note_lost_or_regained()

    def edit_expiry(self, people):
        users = {account.id for account in self._list_accounts(people).values()}
        for row in self.site.totara.evidence():
            if row["userid"] in users:
                self.site.edit_evidence_expiry(row["userid"], row["idnumber"].removeprefix("ESR-"), date(2030, 1, 1))

    def back_up(self):
        self._backup = self.site.back_up()

    def restore(self):
        if not self._let_training_be_read():
            return
        self.site.restore(self._backup)
        self.oracle.note_lost_or_regained()
        self._has_unread_restore = True
        self.oracle.unblock(Topic(person, "sent") for person in self.truth.mistyped)  # it may undo the mistake

    def _list_accounts(self, people):
        return {person: account for person, account in self.lms.list_accounts().items() if person in people}

    def _let_training_be_read(self):
        """Return whether the bridge knows of all completions. Nobody could bring back one that was lost unread."""
        if self._unread_learners:
            self.run_night()
        return not self._unread_learners

    def _list_learners(self, people):
        """Return the accounts that show their owner's completion, and no other."""
        if self._has_unread_restore:  # as the manual asks
            self.run_night()
        self._unread_learners.update(people)
        learners = {}
        for person, account in self._list_accounts(people).items():
            topic = Topic(person, OWN)
            if select(topic, self.oracle.facts) == select(topic, self.oracle.expected):
                learners[person] = account
        return learners
