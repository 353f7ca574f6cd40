"""Each change of a trust's settings leaves an entry with both values, and no secret."""

import json

import pytest

from shared.config import BridgeConfig
from shared.config.keys import Origin
from shared.settings import leaver_periods
from shared.settings.changes import record_changes
from tests.support.audit import read_entries
from tests.support.cli import run_cli
from tests.support.tables import engine_of
from tests.support.trust_settings import build_trust_config, format_settings

FIRE = {"competence_id": "1", "certification": "FIRE"}
SAFE = {"competence_id": "2", "certification": "SAFE"}
TOKEN = {"name": "anna", "token_file": "secrets/anna"}


def describe(vpd="991", files=None, **settings):
    trust = build_trust_config(vpd=vpd, **settings).model_dump(mode="json", by_alias=True, exclude_unset=True)
    return {"trust": trust, "files": files or {}}


async def record_all(database, *states):
    """Return the entries that the states after the first leave."""
    async with engine_of(database) as engine:
        for state in states:
            async with engine.begin() as connection:
                await record_changes(connection, state)
        return [entry for entry in await read_entries(engine) if entry.action != "settings: first read"]


@pytest.mark.parametrize(
    ("old", "new", "before", "after"),
    [
        ({}, {"archive_days": 30}, {"archive_days": 400}, {"archive_days": 30}),
        ({"archive_days": 30}, {}, {"archive_days": 30}, {"archive_days": 400}),
        (
            {"retention": {}},
            {"retention": {"audit_days": 400}},
            {"retention.audit_days": None},
            {"retention.audit_days": 400},
        ),
    ],
)
async def test_a_change_is_recorded_once_with_both_values(database, old, new, before, after):
    states = [{"991": describe(**settings), "992": describe("992")} for settings in (old, old, new, new)]
    [entry] = await record_all(database, *states)
    assert (entry.vpd, entry.action, entry.before, entry.after) == ("991", "settings: changed", before, after)


async def test_writing_a_default_out_is_no_change(database):
    assert await record_all(database, {"991": describe()}, {"991": describe(archive_days=400)}) == []


async def test_a_list_shows_only_the_items_that_differ(database):
    [entry] = await record_all(database, {"991": describe(mappings=[FIRE])}, {"991": describe(mappings=[FIRE, SAFE])})
    assert (entry.before["mappings"], [item["certification"] for item in entry.after["mappings"]]) == (None, ["SAFE"])


async def test_a_secret_a_list_of_people_and_a_profile_show_only_that_they_changed(database):
    states = [
        {
            "991": describe(
                files={"own.yaml": f"text-{secret}"},
                lms={"driver": "sandbox", "url": f"https://lms.example/a?key={secret}"},
                people={"include": {"assignment_numbers": [secret]}},
            )
        }
        for secret in ("20000001", "20000002")
    ]
    [entry] = await record_all(database, *states)
    assert entry.after.keys() == {"file.own.yaml", "lms.url", "people.include.assignment_numbers"}
    assert "2000000" not in str(entry)


async def test_a_trust_sees_who_gets_access_to_it_and_its_removal(database):
    trusts = {"991": describe(), "992": describe("992")}
    console = {"tokens": [TOKEN | {"grants": [{"trust": "992", "roles": ["operator"]}]}]}
    granted, removed = await record_all(database, trusts, trusts | {"console": console}, {"991": None}, {"991": None})
    assert (granted.vpd, granted.after["console.tokens"]) == (
        "992",
        [{"name": "anna", "trust": "992", "roles": ["operator"]}],
    )
    assert (removed.vpd, removed.action) == ("991", "settings: removed")


@pytest.mark.parametrize(("origin", "days"), [(Origin.ALL_TRUSTS, None), (Origin.TRUST, 30)])
async def test_only_a_trusts_own_period_ends_its_decision_to_keep_leavers(database, origin, days):
    trust = build_trust_config(vpd="991", retention={"leavers_days": 30})
    config = BridgeConfig(trusts=(trust.with_origins({("retention", "leavers_days"): origin}),))
    async with engine_of(database) as engine, engine.begin() as connection:
        await leaver_periods.save(connection, build_trust_config(vpd="991", retention={}), None, "anna", "our policy")
        [applied] = (await leaver_periods.apply_to(connection, config)).trusts
    assert applied.retention.leavers_days == days


@pytest.mark.usefixtures("reused_database")
def test_a_folder_records_the_change_with_which_it_runs(tmp_path):
    for retention in ({"keep_leavers": True}, {"leavers_days": 30}):
        (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "991", "retention": retention}]}))
        run_cli("once", tmp_path, code=None)
    newest = json.loads(run_cli("reports", "audit", tmp_path, "--json", "--action", "settings").stdout)["entries"][0]
    assert {"name": "retention.leavers_days", "before": None, "after": 30} in newest["changed"]
