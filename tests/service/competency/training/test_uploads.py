"""Uploads to the LMS are repeated until a report shows them. Also tests the LMS's list of certifications."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from typing import Any

import pytest

from services.competency.training.decisions import views
from services.competency.training.store import queue
from services.competency.training.uploads.verifier import MAX_WRITE_ATTEMPTS, REPORT_GRACE_PERIOD
from shared import events
from tests.support.competency.confirmations import deliver_events
from tests.support.competency.mapping_rig import VPD, MappingRig, RawRecord, running_rig

NO_CAUSE = events.Cause("", "", 0)
BY_FILES: Any = {"driver": "files", "routes": {"learning": "totara-completion-upload"}}


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[MappingRig]:
    async with running_rig(database, passwords, BY_FILES) as new_rig:
        yield new_rig


def report_row(person: str, day: str = "", status: str = "certified") -> RawRecord:
    columns = {"user_idnumber": f"{VPD}-{person}", "certification_idnumber": "FIRE", "status": status}
    return "certification.upsert", columns | (
        {"completed_at": f"{day}T00:00:00", "expires_on": "2028-02-01"} if day else {}
    )


async def mark_delivered(rig: MappingRig, person: str, revision: int) -> None:
    """Deliver outbound's event that the certification was written to a file."""
    event = events.CertificationDelivered(
        vpd=VPD, cause=NO_CAUSE, person_id=person, key=f"{person}100", revision=revision, as_="certification"
    )
    await deliver_events(rig, event)


async def deliver_report(
    rig: MappingRig, *rows: RawRecord, grace_period: timedelta = REPORT_GRACE_PERIOD
) -> list[tuple[str, int]]:
    """Deliver a report after the grace period, and return the uploads that are repeated."""
    rig.clock.set(rig.clock.now() + grace_period + timedelta(minutes=1))
    if rows:
        await rig.deliver_records(*rows)
    rig.published.clear()
    cause = events.Cause("lms", "report.csv", 1)
    await deliver_events(rig, events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=len(rows)))
    while await rig.competency.uploads.run():
        pass
    return [
        (event.person_id, event.revision) for event in rig.published if isinstance(event, events.CompetenceAchieved)
    ]


async def warning_counts(rig: MappingRig) -> dict[str, int]:
    async with rig.reader.trust(VPD) as connection:
        return (await views.list_warnings(connection, VPD, 10)).codes


async def test_upload_missing_from_a_report_is_repeated(rig: MappingRig) -> None:
    for person in "12":
        await mark_delivered(rig, person, 1)
    assert await deliver_report(rig, report_row("1", "2026-02-01"), report_row("2", status="assigned")) == [("2", 2)]
    await mark_delivered(rig, "2", 2)
    assert await deliver_report(rig, report_row("2", "2026-02-01")) == []
    assert await deliver_report(rig, report_row("2", status="assigned")) == []  # once seen, it is not checked again


async def test_upload_that_never_appears_gets_a_warning_after_max_attempts(rig: MappingRig) -> None:
    await rig.deliver_records(report_row("1", "2026-02-01"))
    for revision in range(1, MAX_WRITE_ATTEMPTS):
        await mark_delivered(rig, "2", revision)
        assert await deliver_report(rig) == [("2", revision + 1)]
    await mark_delivered(rig, "2", MAX_WRITE_ATTEMPTS)
    assert await deliver_report(rig) == []
    assert await warning_counts(rig) == {"RW18": 1}
    assert await deliver_report(rig, report_row("2", "2026-02-01")) == []
    assert await warning_counts(rig) == {}


async def test_no_upload_is_repeated_in_the_grace_period_or_without_reports(rig: MappingRig) -> None:
    await mark_delivered(rig, "1", 1)
    assert await deliver_report(rig) == []  # no report has ever come
    await rig.deliver_records(report_row("2", "2026-02-01"))
    await mark_delivered(rig, "3", 1)
    assert await deliver_report(rig, grace_period=timedelta()) == [("1", 2)]
    assert await deliver_report(rig) == [("3", 2)]


def certification_list(number: int, **terms: str) -> events.CertificationsListed:
    columns = {"renewal": "expiry", "active_period": "2 year", "window_period": "3 month"} | terms
    fire = events.ListedCertification(idnumber="FIRE", name="Fire safety", **columns)
    return events.CertificationsListed(vpd=VPD, cause=NO_CAUSE, number=number, certifications=(fire,))


async def test_lms_certification_list_is_stored_with_its_renewal_terms(rig: MappingRig) -> None:
    commands = rig.competency.mapping_commands
    assert await commands.list_certifications(VPD) == []
    await deliver_events(rig, certification_list(2))
    await deliver_events(rig, certification_list(1, active_period="1 year"))  # an older list that comes late
    (fire,) = await commands.list_certifications(VPD)
    assert (fire.idnumber, fire.active_period, fire.mapped) == ("FIRE", "2 year", ["100"])
    async with rig.work.engine.connect() as connection:
        assert [person for _, person in await queue.list_queued(connection, 10)] == ["1", "2", "3"]
    await rig.run_until_idle()
    await deliver_events(rig, certification_list(3))
    async with rig.work.engine.connect() as connection:
        assert await queue.list_queued(connection, 10) == []
