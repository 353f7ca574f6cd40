"""The readiness report's copy of an LMS, and the mappings that it counts with."""

import sqlite3
from collections import Counter
from contextlib import closing
from datetime import UTC, date, datetime

import pytest

from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.lms_site import copy_site
from esrbridge.readiness.mappings import MappingAdviser
from esrbridge.setup.answers import Answers
from sandbox.moodle import http as moodle_http
from sandbox.moodle.site import TOKEN
from sandbox.products import create_moodle_site, create_totara_site
from sandbox.totara import http as totara_http
from services.competency.training.translation.catalogue import Definition
from shared.common.clock import FixedClock
from shared.config.mappings import MappingRow, MappingSet
from shared.errors import ConfigurationError
from shared.events import ListedCertification
from shared.platform.plan_workbook import SpooledSheets
from tests.support.serving import serve_app

COMPLETED_AT = datetime(2026, 1, 15, 12, tzinfo=UTC)
ACCOUNTS = [
    {"username": name, "idnumber": number, "firstname": "Ash", "lastname": "Mockford", "email": f"{name}@lms.example"}
    for name, number in (("numbered", "0012301"), ("unnumbered", ""))
]


def build_totara(state):
    site = create_totara_site(state)
    site.add_certification("FIRE", active="24 month")
    for account in ACCOUNTS:
        site.add_user(**account)
        site.learner_completes(account["username"], "FIRE", int(COMPLETED_AT.timestamp()))
    answers = Answers(lms="totara", client_id=site.settings.client_id, lms_secret=site.settings.client_secret)
    return totara_http.create_app(site), answers


def build_moodle(state):
    site = create_moodle_site(state)
    site.plugin.set_up()
    course = site.courses.add("FIRE")
    for account in ACCOUNTS:
        user = site.add_account(**account)
        site.courses.enrol(course, user)
        site.courses.complete_activity(course, user, at=int(COMPLETED_AT.timestamp()))
    site.courses.run_cron()
    return moodle_http.create_app(site), Answers(lms="moodle", lms_secret=TOKEN)


def dump_rows(state):
    with closing(sqlite3.connect(state)) as database:
        return set(database.iterdump())


@pytest.mark.parametrize("build_site", [build_totara, build_moodle])
async def test_a_site_is_copied_without_a_link_or_a_change(tmp_path, build_site):
    state = tmp_path / "site.sqlite"
    app, answers = build_site(state)
    answers.lms_secret_file = tmp_path / "secret"
    answers.lms_secret_file.write_text(answers.lms_secret)
    before = dump_rows(state)
    with serve_app(app) as answers.lms_url, SpooledSheets() as sheets:
        copy = await copy_site(answers, tmp_path, FixedClock(COMPLETED_AT), sheets)
    lms_ids = {account.username: lms_id for lms_id, account in copy.accounts.items()}
    assert list(copy.certifications) == ["FIRE"]
    assert copy.training[lms_ids["numbered"]]["FIRE"].completed_on == "2026-01-15"
    assert copy.unread == {lms_ids["unnumbered"]}
    changed_tables = {row.split('"')[1] for row in before ^ dump_rows(state)}
    assert changed_tables <= {"plugin_day", "plugin_record", "plugin_status", "plugin_token", "sqlite_sequence"}


def create_adviser(titles, course):
    """Later competences have more holders."""
    definitions = {
        title: Definition(competence_id=title, competence_name=f"NHS|CSTF|{title}|", date_from=date(2000, 1, 1))
        for title in titles
    }
    records = Counter({title: number for number, title in enumerate(titles, start=1)})
    lms = LmsCopy(certifications={"C": ListedCertification("C", course, "", "", "")})
    return MappingAdviser(definitions, records, lms, COMPLETED_AT.date())


@pytest.mark.parametrize(
    ("titles", "course", "directions"),
    [
        (["Fire Safety - 1 Year", "Fire Safety - 2 Years"], "Fire safety", ["to-lms", "both"]),
        (["Safeguarding Adults - Level 3"], "Safeguarding adults L3", ["both"]),
        (["Safeguarding Adults - Level 3"], "Safeguarding adults", []),
        (["Safeguarding Adults - Level 1"], "Safeguarding adults levels 1 & 2", []),
        (["Resuscitation - Level 2 - Adult Basic Life Support"], "Paediatric resuscitation level 2", []),
        (["Fire Safety - 1 Year"], "Fire safety and information governance", []),
    ],
)
def test_only_mappings_beyond_doubt_are_counted_with(titles, course, directions):
    assert [row.direction for row in create_adviser(titles, course).suggested.mappings] == directions


def test_an_own_mapping_between_levels_must_be_confirmed():
    adviser = create_adviser(["Safeguarding Adults - Level 3"], "Safeguarding adults L1")
    row = {"competence": "NHS|CSTF|Safeguarding Adults - Level 3|", "certification": "C"}
    with pytest.raises(ConfigurationError, match="the levels differ"):
        adviser.choose(MappingSet(mappings=[MappingRow(**row)]))
    assert adviser.choose(MappingSet(mappings=[MappingRow(**row, confirmed=True)])).mapping_set.mappings
