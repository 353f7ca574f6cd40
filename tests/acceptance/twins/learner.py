"""Acts out a career in ESR and the LMS, and remembers the training that really took place."""

from dataclasses import dataclass, field
from datetime import date, timedelta

from sandbox.esr.format import add_months
from tests.acceptance.trust import CERTIFICATIONS, RESUSCITATION, Trust
from tests.acceptance.twins.careers import BEFORE, NEVER, Career

WARD_POST = "610001"
OFFICE_POST = "610018"


@dataclass
class Brought:
    element: str
    completed_on: date
    expires_on: date


@dataclass
class Learner:
    trust: Trust = field(repr=False)
    days: list[date] = field(repr=False)
    career: Career
    brings_training: bool
    person: str = ""
    user: int = 0
    """The first account that the person had."""
    brought: Brought | None = None
    studied_on: list[date] = field(default_factory=list)

    @property
    def certification(self) -> str:
        name, _ = CERTIFICATIONS[self.career.competence]
        return name

    @property
    def months(self) -> int:
        _, years = CERTIFICATIONS[self.career.competence]
        return 12 * years

    def list_expiries(self) -> dict[date, date]:
        """Return the expiry of all their training, by its day."""
        own = {day: add_months(day, self.months) for day in self.studied_on}
        return own | ({self.brought.completed_on: self.brought.expires_on} if self.brought else {})

    def act(self, time: int) -> None:
        self._update_employment(time)
        if self.brings_training:
            self._update_brought_training(time)
        if time in self.career.own_training:
            route = "class" if self.career.competence == RESUSCITATION else "activity"
            self.trust.lms.study(self.user, self.certification, self.days[time], route)
            self.studied_on.append(self.days[time])
        if time == self.career.assignment:
            self.trust.lms.assign(self.user, self.certification)

    def _update_employment(self, time: int) -> None:
        career, esr, today = self.career, self.trust.esr, self.trust.clock.today()
        post = WARD_POST if career.is_on_ward(time) else OFFICE_POST
        if time == career.offer:
            self.person = self.trust.employ() if time == BEFORE else esr.add_applicant(self.days[career.hire])
        if time in (career.offer, career.move):
            esr.move(self.person, post, today)
        if time == career.hire != BEFORE:
            esr.hire(self.person)
        if time == career.leaving:
            esr.terminate(self.person, today)
        if time == (career.leaving if career.is_rehire_announced else career.rehire):
            esr.rehire(self.person, self.days[career.rehire])
            esr.move(self.person, post, self.days[career.rehire])

    def _update_brought_training(self, time: int) -> None:
        career, esr = self.career, self.trust.esr
        last_day = None if career.expiry == NEVER else self.days[career.expiry] - timedelta(days=1)
        if time == career.transfer:
            runs_out = last_day and career.shortening == NEVER
            day = add_months(last_day, -self.months) if runs_out else self.trust.ago(100)
            self.brought = Brought(esr.add(self.person, career.competence, day), day, add_months(day, self.months))
        if time == career.shortening:
            esr.edit(self.brought.element, date_to=last_day)
            self.brought.expires_on = last_day
