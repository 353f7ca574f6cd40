"""The driver ``moodle-plugin`` follows a change of ID numbers that ``ingest`` has not seen yet."""

from dataclasses import replace
from datetime import timedelta

import pytest

from shared.common.clock import LONDON
from shared.events import CertificationLink
from shared.lms.key_translator import CatalogueChangedError
from shared.lms.products.moodle.plugin.responses import Course
from shared.lms.products.moodle.plugin.writer import MoodlePluginWriter
from tests.unit.shared.lms.conformance.rig_moodle import create_plugin_client
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW
from tests.unit.shared.lms.products.moodle.plugin_site import FIRE, FIRE_COURSE, LEARNER_ID, create_plugin_site


@pytest.fixture
def site(tmp_path):
    return create_plugin_site(tmp_path)


@pytest.fixture
async def writer(site):
    """Since its links were stored, FIRE has become F1, and a new course has the ID number FIRE."""
    client = create_plugin_client(site)
    (course,) = await client.request("list_courses", list[Course])

    async def load_links():
        return [CertificationLink(course.id, course.created, "FIRE", "FIRE")]

    site.courses.edit(FIRE_COURSE, idnumber="F1")
    site.courses.add("FIRE")
    yield MoodlePluginWriter(client, (), LONDON.key, load_links)
    await client.close()


async def test_training_reaches_the_course_with_the_key(site, writer):
    await writer.record_completion([FIRE])
    assert len(site.plugin.view_training(LEARNER_ID, FIRE_COURSE)) == 1
    assert [record.reference async for page in writer.list_training("999-") for record in page] == ["FIRE"]
    previews = await writer.preview_completions([replace(FIRE, certification="F1"), FIRE])
    assert [preview.outcome for preview in previews] == ["refused", "held"]
    await writer.withdraw_completion([FIRE])
    assert [record async for page in writer.list_training("999-") for record in page] == []


async def test_reset_is_listed_under_the_key(site, writer):
    site.courses.enrol(FIRE_COURSE, LEARNER_ID)
    site.courses.complete_activity(FIRE_COURSE, LEARNER_ID, at=int((NOW - timedelta(days=400)).timestamp()))
    assert [reset.certification for reset in await writer.preview_resets([LEARNER.idnumber])] == ["FIRE"]


async def test_listing_fails_if_an_idnumber_changes_before_its_end(site, writer):
    await writer.record_completion([FIRE])
    pages = writer.list_training("999-")
    await anext(pages)
    site.courses.edit(FIRE_COURSE, idnumber="F2")
    with pytest.raises(CatalogueChangedError):
        [page async for page in pages]
