"""Uploads to the LMS are repeated until a report shows them. Also tests the LMS's list of certifications."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from typing import Any

import pytest

from services.competency import queue, views
from services.competency.uploads.verifier import MAX_WRITE_ATTEMPTS, REPORT_GRACE_PERIOD
from shared import events
from tests.service.competency.test_comparison import hear
from tests.service.competency.test_mapping_versions import VPD, Rig, Said, rigged

NOBODYS = events.Cause("", "", 0)
BY_FILES: Any = {"driver": "files", "routes": {"learning": "totara-completion-upload"}}


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[Rig]:
    async with rigged(database, passwords, BY_FILES) as made:
        yield made


def standing(person: str, day: str = "", status: str = "certified") -> Said:
    said = {"user_idnumber": f"{VPD}-{person}", "certification_idnumber": "FIRE", "status": status}
    return "certification.upsert", said | (
        {"completed_at": f"{day}T00:00:00", "expires_on": "2028-02-01"} if day else {}
    )


async def written(rig: Rig, person: str, revision: int) -> None:
    """Deliver outbound's event that the certification was written to a file."""
    said = events.CertificationDelivered(
        vpd=VPD, cause=NOBODYS, person_id=person, key=f"{person}100", revision=revision, as_="certification"
    )
    await hear(rig, said)


async def reported(rig: Rig, *rows: Said, patience: timedelta = REPORT_GRACE_PERIOD) -> list[tuple[str, int]]:
    """Deliver a report after the grace period, and return the uploads that are repeated."""
    rig.clock.set(rig.clock.now() + patience + timedelta(minutes=1))
    if rows:
        await rig.take(*rows)
    rig.told.clear()
    cause = events.Cause("lms", "report.csv", 1)
    await hear(rig, events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=len(rows)))
    while await rig.competency.uploads.run():
        pass
    return [(one.person_id, one.revision) for one in rig.told if isinstance(one, events.CompetenceAchieved)]


async def warned(rig: Rig) -> dict[str, int]:
    async with rig.reader.trust(VPD) as connection:
        codes: dict[str, int] = (await views.list_warnings(connection, VPD, 10))["codes"]
        return codes


async def test_what_a_report_does_not_show_is_written_again(rig: Rig) -> None:
    for person in "12":
        await written(rig, person, 1)
    assert await reported(rig, standing("1", "2026-02-01"), standing("2", status="assigned")) == [("2", 2)]
    await written(rig, "2", 2)
    assert await reported(rig, standing("2", "2026-02-01")) == []
    assert await reported(rig, standing("2", status="assigned")) == []  # once seen, it is not checked again


async def test_what_is_never_shown_is_left_to_a_person_after_some_times(rig: Rig) -> None:
    await rig.take(standing("1", "2026-02-01"))
    for revision in range(1, MAX_WRITE_ATTEMPTS):
        await written(rig, "2", revision)
        assert await reported(rig) == [("2", revision + 1)]
    await written(rig, "2", MAX_WRITE_ATTEMPTS)
    assert await reported(rig) == []
    assert await warned(rig) == {"RW18": 1}
    assert await reported(rig, standing("2", "2026-02-01")) == []
    assert await warned(rig) == {}


async def test_nothing_is_written_again_before_a_report_could_show_it_or_where_there_is_none(rig: Rig) -> None:
    await written(rig, "1", 1)
    assert await reported(rig) == []  # no report has ever come
    await rig.take(standing("2", "2026-02-01"))
    await written(rig, "3", 1)
    assert await reported(rig, patience=timedelta()) == [("1", 2)]
    assert await reported(rig) == [("3", 2)]


def listed(number: int, **terms: str) -> events.CertificationsListed:
    said = {"renewal": "expiry", "active_period": "2 year", "window_period": "3 month"} | terms
    fire = events.ListedCertification(idnumber="FIRE", name="Fire safety", **said)
    return events.CertificationsListed(vpd=VPD, cause=NOBODYS, number=number, certifications=(fire,))


async def test_the_lms_tells_which_certifications_it_has_and_how_they_renew(rig: Rig) -> None:
    desk = rig.competency.mapping_commands
    assert await desk.list_certifications(VPD) == []
    await hear(rig, listed(2))
    await hear(rig, listed(1, active_period="1 year"))  # an older list that comes late
    (fire,) = await desk.list_certifications(VPD)
    assert (fire["idnumber"], fire["active_period"], fire["mapped"]) == ("FIRE", "2 year", ["100"])
    async with rig.work.engine.connect() as connection:
        assert [person for _, person in await queue.list_queued(connection, 10)] == ["1", "2", "3"]
    await rig.settle()
    await hear(rig, listed(3))
    async with rig.work.engine.connect() as connection:
        assert await queue.list_queued(connection, 10) == []
