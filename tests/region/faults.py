"""The staged outages and accidents. Each is put right where it arose, and never in the bridge.

Each is a generator that does one day's damage before each ``yield``, and the repair after the last.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date
from functools import partial

from sandbox.esr.format import format_day
from tests.region.diary import DAY, Dice
from tests.region.hospital import Hospital
from tests.region.people import NEVER, Member, Training
from tests.region.rates import COURSES, GO_LIVE
from tests.region.rates import UNCHANGED_COURSE as COURSE

ACCIDENT_DAYS = 3


@dataclass(frozen=True)
class Fault:
    name: str
    vpd: str
    day: date
    stage: Callable[[Hospital, Dice], Iterator[object]]
    hold: str = ""
    """The hold that may catch an accident. An outage must be an incident."""
    shows_after: int = 0
    """Days until there is anything to see: a file's deadline has passed, or people have started."""
    needs_file: bool = False
    """Whether its days count from the first file for ESR. A small trust has days without any training to send."""
    has_parts: bool = False
    """A small part looks like an ordinary day. The parts must be held before twice the daily limit has gone through."""
    is_drawn: bool = False
    """It may be too short to be an incident, and others may hide it."""


def interrupt(hospital, dice, outage, days):
    """Outages may overlap, so they are counted."""
    hospital.outages[outage] += 1
    hospital.lms.set_reachable(is_reachable=hospital.is_lms_reachable)
    yield from range(days)
    hospital.outages[outage] -= 1
    hospital.lms.set_reachable(is_reachable=hospital.is_lms_reachable)


def stop_cron(hospital, dice):
    settings = hospital.lms.site.totara.settings
    settings.cron_stopped = True
    yield from range(3)
    settings.cron_stopped = False


def assign_nothing(hospital, dice, days):
    hospital.lms.assigns = False
    yield from range(days)
    hospital.lms.assigns = True


def terminate_wrongly(hospital, dice, share, parts=1, notice=0):
    victims = _draw_victims(hospital, dice, share)
    reversals = []
    for part in range(parts):
        last_day = hospital.today + notice * DAY
        hospital.mass_leaving_days.add(last_day)
        for member in victims[part::parts]:
            reversals.append(_prepare_reversal(hospital, member, last_day))
            hospital.esr.terminate(member.person_id, last_day)
        yield
    yield from range(notice + ACCIDENT_DAYS - 1)
    with hospital.esr._department() as department:
        for reversal in reversals:
            for kind, row in reversal.items():
                department.ledger.put(kind, row)
    _release(hospital, victims)


def _prepare_reversal(hospital, member, last_day):
    start = {"effective_start": format_day(last_day + DAY)}
    assignment = hospital.esr.inspect().assignments(member.person_id)[-1]
    return {"PRA": hospital.esr.details(member.person_id) | start, "ASA": assignment | start}


def overwrite_surnames(hospital, dice):
    victims = _draw_victims(hospital, dice, 0.4)
    for member in victims:
        hospital.esr.edit_person(member.person_id, last_name=member.identity.first_name)
    yield from range(ACCIDENT_DAYS)
    for member in victims:
        hospital.esr.edit_person(member.person_id, last_name=member.identity.last_name)
    _release(hospital, victims)


def load_wrong_file_into_esr(hospital, dice):
    training = Training(COURSE, hospital.today)
    victims = _list_falsely_trained(hospital, training, "ESR")
    competence_id = COURSES[COURSE].competence_id
    elements = [
        hospital.esr.add(member.person_id, competence_id, training.day, training.expires_on) for member in victims
    ]
    yield from range(ACCIDENT_DAYS)
    for element in elements:
        hospital.esr.delete(element)


def certify_everyone_in_lms(hospital, dice):
    training = Training(COURSE, hospital.today)
    users = [hospital.accounts[member][0].id for member in _list_falsely_trained(hospital, training, "the LMS")]
    for user in users:
        hospital.lms.site.complete(user, COURSE, training.day)
    yield from range(ACCIDENT_DAYS)
    for user in users:
        hospital.lms.site.remove(user, COURSE, training.day)


def _list_falsely_trained(hospital, training, system) -> list[Member]:
    """Starters are left out, because their training is exempt from the limits and would need a recall."""
    staff = hospital.list_settled(hospital.today, "staff", "bank")
    staff = [member for member in staff if member.last_trained.get(COURSE) != training.day]  # a class is entered later
    victims = [member for member in staff if member.employment.first_day < GO_LIVE and training not in member.entered]
    hospital.mass_training.add(training)
    for member in victims:
        member.planted[training] = system
        member.mistyped_until[COURSE] = hospital.today + ACCIDENT_DAYS * DAY
    return victims


def _draw_victims(hospital, dice, share) -> list[Member]:
    victims = dice.draw_share(hospital.list_settled(hospital.today, "staff"), share)
    for member in victims:
        member.is_moving = True
        member.misrecorded_until = NEVER
    return victims


def _release(hospital, victims) -> None:
    for member in victims:
        member.is_moving = False
        member.misrecorded_until = hospital.today


def _build_termination(name: str, vpd: str, day: date, share: float, *, parts: int = 1, notice: int = 0) -> Fault:
    stage = partial(terminate_wrongly, share=share, parts=parts, notice=notice)
    return Fault(name, vpd, day, stage, "suspensions", shows_after=notice + parts - 1, has_parts=parts > 1)


revoke_secret = partial(interrupt, outage="secret", days=1)
take_moodle_down = partial(interrupt, outage="maintenance")
silence_feed = partial(interrupt, outage="feed", days=4)
stop_loading = partial(interrupt, outage="loading", days=6)

FAULTS = (
    Fault("revoked secret", "903", date(2026, 7, 29), revoke_secret),
    _build_termination("mass termination", "901", date(2026, 7, 30), 0.3),
    Fault("LMS down for a night", "902", date(2026, 7, 31), partial(take_moodle_down, days=1)),
    Fault("silent weekday feed", "903", date(2026, 8, 17), silence_feed, shows_after=1),
    Fault("everyone certified in the LMS", "901", date(2026, 8, 18), certify_everyone_in_lms, "esr-completions"),
    _build_termination("mass termination in 5 parts", "902", date(2026, 8, 24), 0.3, parts=5),
    Fault("wrong file in ESR", "903", date(2026, 9, 1), load_wrong_file_into_esr, "lms-completions"),
    Fault("silent daily feed", "901", date(2026, 9, 7), silence_feed, shows_after=1),
    Fault("surnames overwritten", "902", date(2026, 9, 15), overwrite_surnames, "account-updates"),
    _build_termination("announced mass termination", "903", date(2026, 9, 21), 0.6, notice=14),
    _build_termination("mass termination in 15 parts", "901", date(2026, 10, 5), 0.3, parts=15),
    Fault("ESR loads nothing", "902", date(2026, 10, 12), stop_loading, shows_after=2, needs_file=True),
    Fault("cron stopped", "903", date(2026, 10, 26), stop_cron),
    Fault("job feed stops before a rotation", "901", date(2027, 2, 1), partial(assign_nothing, days=7), shows_after=2),
    Fault("LMS down for three nights", "902", date(2027, 3, 8), partial(take_moodle_down, days=3)),
)
