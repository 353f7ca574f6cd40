"""The contract of every registered learning driver. Each writer is created as ``outbound`` creates it."""

from collections.abc import AsyncIterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from shared.common.clock import FixedClock
from shared.config.secret_file import create_secret_reader
from shared.errors import LmsUnavailableError
from shared.lms.account_settings import LinkSettings
from shared.lms.contexts import WriterContext
from shared.lms.product import Capability
from shared.lms.registry import get_driver
from shared.lms.writer_port import Certification, Learning
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW, VPD, LearningSite, list_driver_names, load_harness
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords

FIRE = Certification(LEARNER.idnumber, "FIRE", "2026-10-01", "2027-10-01")

every_driver = pytest.mark.parametrize("driver", list_driver_names(Capability.LEARNING))
http_drivers = pytest.mark.parametrize("driver", list_driver_names(Capability.LEARNING | Capability.NEEDS_URL))


@pytest.fixture
def site(driver: str, tmp_path: Path) -> LearningSite:
    return load_harness(driver).create_learning_site(driver, tmp_path, FixedClock(NOW))


@pytest.fixture
async def writer(driver: str, site: LearningSite, tmp_path: Path) -> AsyncIterator[Learning]:
    settings = site.load_settings(tmp_path)
    assert settings.learning_driver == driver
    context = WriterContext(
        vpd=VPD,
        settings=settings,
        routing=settings.routing,
        fields=(),
        link=LinkSettings(),
        folder=tmp_path,
        clock=FixedClock(NOW),
        records=FakeBridgeRecords(LEARNER),
        open_secret=partial(create_secret_reader, VPD),
        transport=site.transport,
    )
    writer = await get_driver(driver).create_writer(context)
    assert await writer.check() == []
    yield writer
    await writer.close()


@every_driver
async def test_completion_sent_twice_is_stored_once_with_its_date(site: LearningSite, writer: Learning) -> None:
    for _ in range(2):
        assert [result.is_successful for result in await writer.record_completion([FIRE])] == [True]
        site.list_completion_days()  # collects the files of drivers that write them
    assert site.list_completion_days() == [FIRE.completed_on]


@every_driver
@pytest.mark.parametrize("day", ["2026-09-01", "2026-10-02"])
async def test_a_corrected_day_is_written_once(site: LearningSite, writer: Learning, day: str) -> None:
    await writer.record_completion([FIRE])
    site.list_completion_days()  # collects the files of drivers that write them
    for _ in range(2):
        (result,) = await writer.record_completion([replace(FIRE, completed_on=day, replaces=(FIRE.completed_on,))])
        assert result.is_successful
    assert site.list_completion_days().count(day) == 1


@every_driver
async def test_an_empty_batch_has_no_results(site: LearningSite, writer: Learning) -> None:
    assert await writer.record_completion([]) == []
    assert await writer.add_evidence([]) == []
    assert site.list_completion_days() == []


@http_drivers
async def test_an_unknown_certification_is_rejected_and_the_rest_recorded(site: LearningSite, writer: Learning) -> None:
    unknown = Certification(LEARNER.idnumber, "NO-SUCH", "2026-09-01", "")
    rejected, applied = await writer.record_completion([unknown, FIRE])
    assert (rejected.status, bool(rejected.code), applied.status) == ("rejected", True, "applied")
    assert site.list_completion_days() == [FIRE.completed_on]


@http_drivers
async def test_an_outage_raises_and_the_batch_can_be_sent_again(site: LearningSite, writer: Learning) -> None:
    site.outage(True)
    with pytest.raises(LmsUnavailableError):
        await writer.record_completion([FIRE])
    site.outage(False)
    await writer.record_completion([FIRE])
    assert site.list_completion_days() == [FIRE.completed_on]
