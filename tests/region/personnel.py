"""What a trust's HR department enters in ESR."""

from dataclasses import replace

from sandbox.esr.format import format_day
from tests.region.hospital import Hospital
from tests.region.people import Member

AGENCY_ADDRESS = "bookings@agency.example"
WARD_ADDRESS = "ward7@nhs.example"


def add_employee(hospital: Hospital, member: Member) -> None:
    first_day = member.employment.first_day
    with hospital.esr._department() as department:
        member.person_id = department.add_employee(first_day, details=_describe(member) | _list_addresses(member))
    member.employment.hire_entered_on = first_day
    hospital.register(member, member.person_id)


def add_application(hospital: Hospital, member: Member, first_day) -> str:
    details = _describe(member) | _list_addresses(member) | {"office_email": ""}
    assignment = {"projected_hire_date": format_day(first_day)}
    with hospital.esr._department() as department:
        person_id = department.add_applicant(hospital.today, "Offer Accepted", assignment=assignment, details=details)
    hospital.register(member, person_id)
    return person_id


def offer(hospital: Hospital, member: Member) -> None:
    member.person_id = add_application(hospital, member, member.employment.first_day)
    member.employment.offer_entered_on = hospital.today


def hire_in_vain(hospital: Hospital, person_id: str, first_day) -> None:
    with hospital.esr._department() as department:
        department.hire(person_id, first_day)


def cancel(hospital: Hospital, member: Member) -> None:
    """Take back the offer, and any hire, of someone who has not come."""
    with hospital.esr._department() as department:
        application, *later = department.ledger.list_for_person("PRA", member.person_id)
        for row in later:
            department.ledger.put(
                "PRA", application | {name: row[name] for name in ("effective_start", "effective_end")}
            )
    withdraw(hospital, member.person_id)
    member.misrecorded_until = hospital.today


def withdraw(hospital: Hospital, person_id: str) -> None:
    with hospital.esr._department() as department:
        department.withdraw_application(person_id)


def hire(hospital: Hospital, member: Member) -> None:
    is_applicant = hospital.esr.details(member.person_id)["system_person_type"] == "APL"
    with hospital.esr._department() as department:
        enter = department.hire if is_applicant else department.rehire
        enter(member.person_id, member.employment.first_day)
    hospital.esr.edit_person(member.person_id, **_list_addresses(member))
    member.employment.hire_entered_on = hospital.today
    hospital.register(member, member.person_id)


def terminate(hospital: Hospital, member: Member) -> None:
    hospital.esr.terminate(member.person_id, member.employment.last_day)
    member.employment.leaving_entered_on = hospital.today


def correct_address(hospital: Hospital, member: Member) -> None:
    member.address = "own"
    member.address_entered_on = hospital.today
    with hospital.esr._department() as department:
        for row in department.ledger.list_for_person("PRA", member.person_id):
            office = member.work_address if row["system_person_type"] == "EMP" else ""
            department.ledger.put("PRA", row | {"contact_email": member.home_address, "office_email": office})


def rename(hospital: Hospital, member: Member) -> None:
    with hospital.esr._department() as department:
        department.rename(member.person_id, hospital.today)
    member.former_names.add(member.identity.last_name)
    member.identity = replace(member.identity, last_name=hospital.esr.details(member.person_id)["last_name"])


def _describe(member: Member) -> dict[str, str]:
    identity = member.identity
    return {
        "first_name": identity.first_name,
        "preferred_name": "",
        "last_name": identity.last_name,
        "date_of_birth": format_day(identity.date_of_birth),
        "ni_number": identity.ni_number,
    }


def _list_addresses(member: Member) -> dict[str, str]:
    contact = {"own": member.home_address, "agency": AGENCY_ADDRESS}
    office = {"own": member.work_address, "ward": WARD_ADDRESS}
    return {"contact_email": contact.get(member.address, ""), "office_email": office.get(member.address, "")}
