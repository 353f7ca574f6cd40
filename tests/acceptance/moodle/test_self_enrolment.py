"""In a course that learners join themselves, the bridge's enrolment becomes a requirement once the learner takes it."""

from datetime import timedelta

import pytest

from shared.config.lms import LmsSettings
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.writer import MoodlePluginWriter
from shared.lms.requirement_feed import fetch_page
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import Certification
from tests.support.lms.links import load_no_links

COURSE = "ANNUAL"
KEYS = VISITOR, READER, FAILED, PASSED = ("999-1", "999-2", "999-3", "999-4")


class Rig:
    def __init__(self, site, clock):
        self.site, self.clock = site, clock
        settings = LmsSettings.model_validate(site.lms_settings)
        token = settings.token_file.read_text("ascii")
        self.client = PluginClient(MoodleClient(settings.url, lambda: token, timeout=30, variables=1000))
        self.writer = MoodlePluginWriter(self.client, (), settings.time_zone, load_no_links)

    def wait(self, days):
        self.clock.set(self.clock.now() + timedelta(days=days))
        return self.clock.today()

    async def read(self):
        page = await fetch_page(lambda params: self.client.request("list_requirements", dict, **params), 0, None)
        return {account.key: account.assignments[0] for account in page.accounts if account.assignments}

    async def list_required(self):
        return {key: row.assigned_on for key, row in (await self.read()).items() if not row.is_bridge_made}

    async def enable(self, method):
        if self.site.is_real:
            self.site.act("privacy", course=COURSE, step="enable method", values={"method": method})
        else:
            self.site.moodle.courses.enrol((await self.read())[VISITOR].id, method=method)

    async def visit(self, key):
        if self.site.is_real:
            self.site.act("privacy", course=COURSE, user=key, step="visit", values={})
        else:
            self.site.moodle.courses.visit((await self.read())[key].id, self.site.account(key).id)


@pytest.fixture
async def rig(site_opener, tmp_path):
    """A course in which the bridge has enrolled everyone, for training that has just expired."""
    with site_opener(tmp_path) as (site, clock):
        site.add_course_with(COURSE, ["page", "quiz"])
        site.set_period(COURSE, 12)
        rig, today = Rig(site, clock), clock.today()
        for key in KEYS:
            site.add_account(key)
        day, expiry = str(today - timedelta(days=300)), str(today + timedelta(days=1))
        await rig.writer.record_completion([Certification(key, COURSE, day, expiry) for key in KEYS])
        rig.wait(3)
        site.run_cron()
        yield rig
        await rig.writer.close()


async def test_learner_counts_from_the_day_on_which_she_takes_the_course(rig):
    await rig.enable("self")
    await rig.visit(VISITOR)
    assert (len(await rig.read()), await rig.list_required()) == (len(KEYS), {})

    day = rig.wait(1)
    rig.site.train(READER, COURSE, "page")
    rig.site.train(FAILED, COURSE, "quiz", is_pass=False)
    rig.wait(1)
    rig.site.train(READER, COURSE, "quiz")
    assert await rig.list_required() == {READER: day, FAILED: day}


async def test_learner_still_counts_after_a_reset_has_archived_her_work(rig):
    await rig.enable("self")
    day = rig.wait(1)
    rig.site.train(PASSED, COURSE, "page")
    rig.site.train(PASSED, COURSE, "quiz")
    rig.site.run_moodle_cron()
    rig.site.run_cron()
    rig.wait(370)
    rig.site.reset_by_hand(PASSED, COURSE)
    assert (rig.site.certified_on(PASSED, COURSE), await rig.list_required()) == (None, {PASSED: day})


async def test_work_makes_no_requirement_where_learners_cannot_join(rig):
    await rig.enable("guest")
    rig.site.train(READER, COURSE, "page")
    assert await rig.list_required() == {}
