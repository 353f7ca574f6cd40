"""What happens to five people in ESR and the LMS, day by day, and what both must hold in the end."""

from datetime import date, timedelta

from tests.dialects.esr.records import Person

DAYS = [date(2026, 3, 1) + timedelta(days=number) for number in range(9)]
UNLOCKING_DAY = DAYS[3]
LOST_ANSWER_DAY = DAYS[4]

FINAL_ESR = [
    "Fern BLS 2026-02-20 2027-02-20",
    "Fern FIRE 2024-04-10 2026-04-10",
    "Fern FIRE 2026-03-02 2028-03-02",
    "Fern SGA1 2026-02-27 2028-12-31",
    "Orla FIRE 2026-03-03 2028-03-03",
    "Rowan BLS 2026-03-04 2027-03-04",
    "Rowan SGA1 2024-06-11 2027-06-11",
    "Zoë BLS 2025-09-01 2026-09-01",
]
FINAL_LMS = [
    "Ash Dummett person5@trust.example suspended",
    "Fern BLS 2026-02-20 2027-02-20 current",
    "Fern FIRE 2024-04-10 2026-04-10 history",
    "Fern FIRE 2026-03-02 2028-03-02 current",
    "Fern SGA1 2026-02-27 2028-12-31 current",
    "Fern Sampleton person1@trust.example PERM",
    "Orla FIRE 2026-03-03 2028-03-03 current",
    "Orla O'Specimen-Brontë person4@ward.example PERM",
    "Rowan BLS 2026-03-04 2027-03-04 current",
    "Rowan Mockford person2@trust.example PERM",
    "Rowan SGA1 2024-06-11 2027-06-11 current",
    "Zoë BLS 2025-09-01 2026-09-01 current",
    "Zoë Placeholder person3@trust.example suspended",
]


def expect_in_esr(dialect):
    """Return ``FINAL_ESR`` without what this ESR has no place for."""
    records = list(FINAL_ESR)
    if dialect.loading.renews_in_place:
        records.remove("Fern FIRE 2024-04-10 2026-04-10")
    if dialect.loading.calculates_expiry:
        records.remove("Fern SGA1 2026-02-27 2028-12-31")
        records.append("Fern SGA1 2026-02-27 2029-02-27")
    return records


def play_day(trust, day):
    """Let ESR answer yesterday's files, then play the day's events and deliver its files."""
    trust.esr.receive_files(day, loses_answers=day == LOST_ANSWER_DAY)
    if events := _EVENTS.get(day):
        events(trust)
    trust.esr.send_feed(day)
    trust.export_completions(day)


def _populate(trust):
    employed, offered = date(2020, 4, 1), date(2026, 2, 10)
    people = [
        Person(1, "Fern", "Sampleton", {employed: "EMP"}),
        Person(2, "Rowan", "Mockford", {offered: "APL"}),
        Person(3, "Zoë", "Placeholder", {employed: "EMP"}),
        Person(4, "Orla", "O'Specimen", {employed: "EMP"}),
        Person(5, "Ash", "Dummett", {offered: "APL"}),
    ]
    trust.people.update({person.first_name: person for person in people})
    trust.enter_in_esr("Fern", "FIRE", date(2024, 4, 10))
    trust.enter_in_esr("Rowan", "SGA1", date(2024, 6, 11))
    trust.enter_in_esr("Zoë", "BLS", date(2025, 9, 1))
    trust.enter_in_esr("Orla", "SGA1", date(2025, 5, 6))


def _hire_terminate_and_train(trust):
    trust.people["Rowan"].types[DAYS[1]] = "EMP"
    trust.people["Ash"].types[DAYS[1]] = "EX_APL"
    _terminate(trust.people["Orla"], last_day=DAYS[0])
    _terminate(trust.people["Zoë"], last_day=DAYS[0])
    trust.complete("renewal", "Fern", "FIRE", DAYS[1])
    trust.complete("wrong-day", "Fern", "BLS", date(2026, 2, 26))
    trust.complete("wrong-expiry", "Fern", "SGA1", date(2026, 2, 27))
    trust.complete("wrong-person", "Rowan", "FIRE", DAYS[1])


def _terminate(person, last_day):
    person.left = last_day
    person.types[last_day + timedelta(days=1)] = "EX_EMP"


def _correct_mistakes(trust):
    orla = trust.people["Orla"]
    orla.left = None
    del orla.types[DAYS[1]]
    if trust.dialect.feed.reversal_keeps_slice:
        orla.types[DAYS[1]] = "EMP"
    orla.is_locked = True
    trust.delete_in_esr("Orla", "SGA1")
    trust.complete("rejected", "Orla", "FIRE", DAYS[2])
    trust.complete("wrong-day", "Fern", "BLS", date(2026, 2, 20))
    trust.complete("wrong-expiry", "Fern", "SGA1", date(2026, 2, 27), expiry=date(2028, 12, 31))
    trust.withdraw("wrong-person")


def _unlock_and_train(trust):
    trust.people["Orla"].is_locked = False
    trust.people["Orla"].last_name = "O'Specimen-Brontë"  # a change to the person makes the bridge try again
    trust.complete("unanswered", "Rowan", "BLS", DAYS[3])


def _change_address(trust):
    trust.people["Orla"].domain = "ward.example"


_EVENTS = {
    DAYS[0]: _populate,
    DAYS[1]: _hire_terminate_and_train,
    DAYS[2]: _correct_mistakes,
    DAYS[3]: _unlock_and_train,
    DAYS[7]: _change_address,
}
