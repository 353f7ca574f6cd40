"""Helpers for stories on a site that had accounts before the bridge."""

from sandbox.esr.format import format_day, parse_day
from tests.acceptance.trust import Trust

LINK_BY_NUMBER = {"link": {"by": "employee_number"}}


def read_person(trust: Trust, person: str) -> dict[str, str]:
    """Return a person's record in ESR."""
    with trust.esr._open() as stores:
        return dict(stores.ledger.get_latest("PRA", person))


def edit_person(trust: Trust, person: str, **values: str) -> None:
    """Correct columns of a person's record in ESR."""
    saved = {"last_update": f"{format_day(trust.clock.today())} 120000"}
    with trust.esr._open() as stores:
        stores.ledger.put("PRA", stores.ledger.get_latest("PRA", person) | values | saved)


def read_birth_date(trust: Trust, person: str):
    return parse_day(read_person(trust, person)["date_of_birth"])


def add_old_account(trust: Trust, person: str, **details) -> int:
    """Add an account with a person's employee number and names, and return its user id."""
    record = read_person(trust, person)
    values = {"username": f"old{person}", "first_name": record["first_name"], "last_name": record["last_name"]}
    return trust.lms.add_account(record["employee_number"], **values | details)


def read_number(trust: Trust, person: str) -> str:
    return read_person(trust, person)["employee_number"]


def establish(trust: Trust, **details) -> list[str]:
    """Use the settings that ``init`` writes, and return three employees whose accounts have their numbers."""
    trust.settings["accounts"] = {"link": {"by": "auto"}, "owners": {"idnumber": "lms"}}
    staff = [trust.employ() for _ in range(3)]
    for person in staff:
        add_old_account(trust, person, **details)
    return staff
