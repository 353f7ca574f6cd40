"""Replicas whose configuration files differ, and configuration problems in the needs-attention list."""

from collections.abc import AsyncIterator

import pytest
from sqlalchemy import text

from shared.db.engine import make_engine
from shared.db.purge_trust import purge_trust
from shared.platform.service import metrics_collector
from shared.settings import syncing
from tests.service.harness import OPERATOR, RunningService
from tests.service.replicas import NORTH, SOUTH, create_starter, save
from tests.support.waiting import eventually

pytestmark = pytest.mark.fresh_sessions


@pytest.fixture
async def admin(database) -> AsyncIterator:
    engine = make_engine(database, name="test")
    yield engine
    await engine.dispose()


@pytest.fixture
def replica(database, passwords, rabbitmq_url, tmp_path, monkeypatch):
    return create_starter(database, passwords, rabbitmq_url, tmp_path, monkeypatch)


async def read_history(admin, vpd: str) -> list[str | None]:
    """The trust's name in each revision; None where it was removed."""
    query = text("SELECT said -> 'trust' ->> 'name' FROM settings.revisions WHERE part = :vpd ORDER BY revision")
    async with admin.connect() as connection:
        return list(await connection.scalars(query, {"vpd": vpd}))


async def wait_for_issues(console: RunningService, *expected: tuple[str, str]) -> None:
    def list_issues(trusts) -> list[tuple[str, str]]:
        return [(vpd, issue["what"]) for vpd, trust in trusts.items() for issue in trust["needs_somebody"]]

    await console.wait_for_json("/v1/needs", lambda trusts: list_issues(trusts) == list(expected))


async def test_replica_with_older_files_removes_no_trust_and_reverts_nothing(replica, admin, tmp_path) -> None:
    async with replica("people", "current", north=NORTH, south=SOUTH):
        save(tmp_path / "current", "north", "{vpd: 991, name: Renamed}")
        await eventually(lambda: read_history(admin, "991"), lambda names: len(names) == 2)
        async with replica("confirmations", "older", north=NORTH):
            histories = [await read_history(admin, vpd) for vpd in ("991", "992")]
    assert histories == [["North", "Renamed"], ["South"]]


async def test_running_replicas_restore_what_a_departed_replica_had_replaced(replica, admin, monkeypatch) -> None:
    monkeypatch.setattr(syncing, "MIN_LEASE_SECONDS", 1)
    async with replica("console", "current", north=NORTH, south=SOUTH) as console:
        async with replica("people", "older", north="{vpd: 991, name: Never stored}", south=SOUTH + "]"):
            await wait_for_issues(console, ("992", "settings"))
        await eventually(lambda: read_history(admin, "991"), lambda names: names[-2:] == ["Never stored", "North"])
        async with admin.begin() as connection:  # as a replica of an earlier release does when it starts
            removal = (
                "INSERT INTO settings.revisions (part, starts_at) SELECT '992', max(starts_at) FROM settings.revisions"
            )
            await connection.execute(text(removal))
        await eventually(lambda: read_history(admin, "992"), lambda names: names == ["South", None, "South"])
        await wait_for_issues(console)


async def test_a_change_is_not_reverted_by_a_replica_whose_files_lag(replica, admin, tmp_path) -> None:
    async with (
        replica("people", "first", north=NORTH, south=SOUTH),
        replica("console", "lagging", north=NORTH, south=SOUTH) as console,
    ):
        (tmp_path / "first" / "trusts.d" / "south.yaml").unlink()
        await wait_for_issues(console, ("992", "trust-removed"))
        assert await read_history(admin, "992") == ["South", None]


async def test_removed_trust_is_an_issue_until_restored_acknowledged_or_purged(
    replica, admin, tmp_path, monkeypatch
) -> None:
    monkeypatch.setattr(metrics_collector, "COLLECT_INTERVAL_SECONDS", 0.1)
    async with replica("console", "only", north=NORTH, south=SOUTH) as console:

        async def put_back() -> None:
            """The issue ends when the return is stored, a moment before the trust is served again."""
            save(tmp_path / "only", "south", SOUTH)
            await console.wait_for_json("/v1/needs", lambda trusts: trusts.get("992", {}).get("name") == "South")

        south = tmp_path / "only" / "trusts.d" / "south.yaml"
        south.unlink()
        await wait_for_issues(console, ("992", "trust-removed"))
        assert (await console.client.get("/v1/trusts/991/needs")).json()["needs_somebody"] == []
        metric = 'esrbridge_attention{code="",vpd="992",what="trust-removed"} 1.0'
        await eventually(lambda: console.anonymous.get("/metrics"), lambda response: metric in response.text)
        await put_back()
        await wait_for_issues(console)
        south.unlink()
        await wait_for_issues(console, ("992", "trust-removed"))
        decision = {"who": OPERATOR, "why": "the contract has ended", "what": "trust-removed"}
        assert (await console.relayed.post("/v1/trusts/992/needs/acknowledge", json=decision)).status_code == 200
        await wait_for_issues(console)
        await put_back()
        south.unlink()
        await wait_for_issues(console, ("992", "trust-removed"))
        await purge_trust(admin, "992")
        await wait_for_issues(console)


async def has_loop(service: RunningService, name: str) -> bool:
    lines = (await service.anonymous.get("/metrics")).text.splitlines()
    return any(line.startswith("esrbridge_loop_stuck") and name in line for line in lines)


async def wait_for_stand_by(service: RunningService, *earlier: str) -> None:
    expected = [f"upgrade {name}" for name in earlier]
    await service.wait_for_json(
        "/health/ready", lambda state: [name for name in state["waiting"] if name.startswith("upgrade")] == expected
    )


async def test_syntax_error_is_an_issue_of_its_trust_or_of_the_installation(replica, tmp_path) -> None:
    async with replica("console", "only", north=NORTH, south=SOUTH) as console:
        save(tmp_path / "only", "south", "vpd: 992\nname: [South\n")
        await wait_for_issues(console, ("992", "settings"))
        needs = (await console.client.get("/v1/trusts/992/needs")).json()
        assert [issue["what"] for issue in needs["needs_somebody"]] == ["settings"]
        save(tmp_path / "only", "south", SOUTH)
        save(tmp_path / "only", "east", "vpd: [")
        await wait_for_issues(console, ("", "settings"))
        save(tmp_path / "only", "east", "{vpd: 993, colour: red}")
        await wait_for_issues(console, ("993", "settings"))


async def test_older_files_change_nothing_while_a_current_file_cannot_be_parsed(replica, admin, tmp_path) -> None:
    east = "{vpd: 993, name: East}"
    async with replica("console", "current", north=NORTH, south=SOUTH, east=east) as console:
        (tmp_path / "current" / "trusts.d" / "east.yaml").unlink()
        await wait_for_issues(console, ("993", "trust-removed"))
        save(tmp_path / "current", "south", "vpd: [")
        await wait_for_issues(console, ("992", "settings"), ("993", "trust-removed"))
        async with admin.begin() as connection:  # the leases from before the error have run out
            await connection.execute(text("DELETE FROM settings.leases"))
        save(tmp_path / "current", "north", "{vpd: 991, name: Renamed}")
        await eventually(lambda: read_history(admin, "991"), lambda names: len(names) == 2)
        async with replica("confirmations", "older", north=NORTH, east=east):
            assert [await read_history(admin, vpd) for vpd in ("992", "993")] == [["South"], ["East", None]]
