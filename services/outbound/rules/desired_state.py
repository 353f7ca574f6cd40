"""Computes what ESR's data calls for: accounts, job assignments and hierarchy items."""

from collections.abc import Mapping
from datetime import date, timedelta
from typing import Final

from services.outbound.model.keys import make_idnumber, make_stand_in_address
from shared.common.control_characters import clean_value
from shared.config.accounts import AccountPolicy
from shared.events import HierarchyChanged, Job, Person
from shared.formats.positions import position_title
from shared.lms.account_settings import FieldMapping
from shared.lms.writer_port import Account, HierarchyItem, JobAssignment, ProfileField

IMMEDIATELY: Final = date.min


def suspension_date(person: Person, policy: AccountPolicy) -> date | None:
    """Return the first day on which the person's account should be suspended, or None if it stays active.

    Withdrawn applicants, people outside the trust's restriction and duplicate records are suspended at once. A leaver
    is suspended after their last day and the trust's grace period, unless they are about to return.
    """
    if person.state in ("unknown", "out_of_scope") or person.same_as:
        return IMMEDIATELY
    if person.state != "leaver" or person.returns_on or not policy.suspend_on_termination:
        return None
    if not person.termination_date:
        return IMMEDIATELY
    return date.fromisoformat(person.termination_date) + timedelta(days=1 + policy.suspend_after_days)


def desired_account(
    vpd: str, person: Person, policy: AccountPolicy, day: date, directory_name: str = "", *, manager_account: str = ""
) -> Account:
    """Return the account a person should have on a business day, given their user name in the directory.

    ESR's rule: a temporary account from the conditional offer, and a permanent one with the same key from hire.
    """
    key = make_idnumber(vpd, person.person_id)
    suspend_on = suspension_date(person, policy)
    temporary = person.state == "applicant"
    manager = manager_account or (person.manager_person_id and make_idnumber(vpd, person.manager_person_id))
    mappings = [mapping for mapping in policy.fields if mapping.applicants or not temporary]
    fields = [_profile_field(person, manager, mapping) for mapping in mappings]
    return Account(
        idnumber=key,
        username=clean_value(_username(key, person, policy, directory_name)),
        first_name=clean_value(person.first_name),
        middle_names=clean_value(person.middle_names),
        last_name=clean_value(person.last_name),
        email=clean_value(person.email) or make_stand_in_address(key),
        has_work_email=bool(person.email) and not person.has_home_email,
        auth=(policy.applicant_auth or policy.auth) if temporary else policy.auth,
        account_type="TEMP" if temporary else "PERM",
        suspended=suspend_on is not None and suspend_on <= day,
        fields=tuple(field for field in fields if field is not None),
    )


def needs_directory_lookup(person: Person, policy: AccountPolicy) -> bool:
    """Return whether the person's username must be looked up in the trust's directory."""
    uses_directory = "directory" in (policy.username, policy.link.by) or (
        policy.link.by == "auto" and bool(policy.directory.url)
    )
    return uses_directory and person.state in ("employee", "leaver") and bool(person.employee_number)


def desired_jobs(vpd: str, person: Person, policy: AccountPolicy) -> dict[str, JobAssignment]:
    """Return a person's desired job assignments, keyed by idnumber."""
    if not policy.jobs or person.same_as:
        return {}
    jobs = [_job_assignment(vpd, person, job, policy) for job in person.jobs]
    return {job.idnumber: job for job in jobs}


def ended_jobs(current: Mapping[str, JobAssignment], person: Person) -> dict[str, JobAssignment]:
    """Return the jobs of a suspended account. They are retained for the record, with an end date."""
    ended = {}
    for key, job in current.items():
        end = job.end or person.termination_date
        ended[key] = JobAssignment(
            job.idnumber,
            job.account,
            clean_value(job.full_name),
            job.start,
            end if not job.start or end >= job.start else job.end,
            job.organisation,
            job.position,
            job.manager,
            job.manager_job,
            job.cleared,
            job.is_untitled,
        )
    return ended


def desired_hierarchy_item(vpd: str, event: HierarchyChanged) -> HierarchyItem | None:
    """Return the desired hierarchy item for an organisation or position, or None if it has ended.

    Hierarchy items are never deleted, because Totara silently removes them from job assignments. Positions are not
    nested; job assignments link them to organisations.
    """
    if not event.active or not event.name:
        return None
    name = position_title(event.name) if event.kind == "position" else event.name
    parent = make_idnumber(vpd, event.parent) if event.parent and event.kind == "organisation" else ""
    return HierarchyItem(event.kind, make_idnumber(vpd, event.key), clean_value(name), parent)


def _job_assignment(vpd: str, person: Person, job: Job, policy: AccountPolicy) -> JobAssignment:
    has_manager = job.manager_person_id and job.manager_person_id != person.person_id
    return JobAssignment(
        idnumber=make_idnumber(vpd, job.assignment_id),
        account=make_idnumber(vpd, person.person_id),
        full_name=clean_value(position_title(job.position_name) or job.assignment_number or job.assignment_id),
        is_untitled=not position_title(job.position_name),
        start=job.start,
        end=job.end,
        organisation=make_idnumber(vpd, job.organisation_id) if job.organisation_id and policy.hierarchies else "",
        position=make_idnumber(vpd, job.position_id) if job.position_id and policy.hierarchies else "",
        manager=make_idnumber(vpd, job.manager_person_id) if has_manager else "",
        manager_job=make_idnumber(vpd, job.manager_assignment_id) if has_manager and job.manager_assignment_id else "",
    )


def _profile_field(person: Person, manager: str, mapping: FieldMapping) -> ProfileField | None:
    """Build a profile field, or return None if it is a menu that has no option for the value."""
    value = manager if mapping.source == "manager" else _field_value(person, mapping)
    value = mapping.values.get(value, value)
    if mapping.kind == "menu" and value and value not in mapping.options:
        return None
    return ProfileField(mapping.to, clean_value(value), mapping.kind)


def _field_value(person: Person, mapping: FieldMapping) -> str:
    if mapping.source == "account_type":
        return "TEMP" if person.state == "applicant" else "PERM"
    return str(getattr(person, mapping.source))


def _username(key: str, person: Person, policy: AccountPolicy, directory_name: str) -> str:
    if person.state == "applicant" or policy.username == "person_id":
        return key
    if policy.username == "directory":
        chosen = directory_name
    else:
        chosen = person.email if policy.username == "email" else person.employee_number
    return (chosen or key).lower().replace(" ", "")
