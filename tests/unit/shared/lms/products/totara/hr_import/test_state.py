"""The state that the HR Import driver keeps across restarts."""

from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from shared.errors import ConfigurationError
from shared.lms.products.totara.hr_import import state as memory
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.writer_port import AccountSearchCriteria, ProfileField
from tests.unit.shared.lms.conformance.rig_totara import ImportSite
from tests.unit.shared.lms.products.totara.hr_import.conftest import (
    ACCEPTED,
    APPLIED,
    TOM,
    ZOE,
    heard,
    rejected,
    rows,
    settings,
    told,
    ward,
)

RELEASED: Final = (
    '{"last_log_id": 0, "last_time": 1795328100, "shipments": {"org": [], "user": [[{"key": "999-1", "quiet": false}]]}'
    ', "rows": {"org:W1": ["97bc6dfcf7769a37017c90dc46998cab", 1795327200], '
    '"user:999-1": ["af7b992d923fb605290a51faee9bd02a", 1795328100]}, "items": {"org:W1": true}, "heard": []}'
)
"""The state file of release 0.1.0 after sending ZOE and a ward."""


async def test_news_of_an_earlier_process_come_to_the_next(place: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    place.run()
    assert await told(await place.start()) == {"999-1": APPLIED}
    assert await (await place.start()).fetch_deferred_results() == []


async def test_news_that_nobody_noted_come_again_to_the_next_process(place: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    place.run()
    first = await driver.fetch_deferred_results()
    assert first == await driver.fetch_deferred_results() != []
    assert await heard(await place.start()) == first
    assert await (await place.start()).fetch_deferred_results() == []


async def test_news_that_come_between_asking_and_noting_are_told_the_next_time(
    place: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    place.run()
    assert [one.key for one in await driver.fetch_deferred_results()] == ["999-1"]
    await driver.ensure_account([replace(ZOE, idnumber="999-2", username="tom", email="tom@trust.example")])
    place.run()
    await driver.check()
    await driver.acknowledge_results()
    assert [one.key for one in await driver.fetch_deferred_results()] == ["999-2"]


async def test_a_row_that_was_sent_keeps_its_time_of_change_in_the_next_process(
    place: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    (first,) = rows(place, "user")
    place.run()
    await (await place.start()).ensure_account([ZOE])
    assert rows(place, "user") == [first]


@pytest.mark.parametrize("released", [RELEASED, RELEASED.replace(', "heard": []', "")])
async def test_what_a_released_installation_kept_in_a_file_is_taken_over_once(
    place: ImportSite, tmp_path: Path, released: str
) -> None:
    former = tmp_path / "memory.json"
    former.write_text(released)
    driver = await place.start(former)
    former.write_text("no more")
    await driver.ensure_account([ZOE])
    assert [row["timemodified"] for row in rows(place, "user")] == ["1795328100"]
    place.run()
    assert await told(await place.start(former)) == {"999-1": APPLIED}
    assert await driver.put_hierarchy([ward("W2", "W1")]) == [ACCEPTED]


async def test_the_memory_holds_no_names_and_no_addresses(place: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([replace(ZOE, fields=(ProfileField("dob", "1990-02-01", "date"),))])
    said = str(place.shelf.entries)
    assert "999-1" in said
    assert not any(word in said for word in ("Zo", "Placeholder", "@", "1990"))


async def test_a_memory_that_is_none_of_ours_is_refused(place: ImportSite, tmp_path: Path) -> None:
    (tmp_path / "other.json").write_text("[]")
    with pytest.raises(ConfigurationError, match=r"not a valid state file for the HR Import driver\. Remove it"):
        await place.start(tmp_path / "other.json")
    assert place.shelf.entries == {}


async def test_a_site_that_deletes_users_is_left_alone_until_somebody_has_mended_it(
    place: ImportSite, driver: HrImport, monkeypatch: pytest.MonkeyPatch
) -> None:
    place.site.settings.delete_mode = "delete"
    await driver.ensure_account([ZOE])
    place.run()
    await driver.suspend(["999-1"])
    place.run()
    await driver.fetch_deferred_results()
    assert [one.code for one in await (await place.start()).check()] == ["delete-mode"]  # other replicas see it too
    kept = await memory.ImportState.load(place.shelf, Path("none"))
    keeping = HrImport(settings(delete_mode="keep"), place.slot, place.clock, state=kept)
    assert await keeping.check() == []  # this mode suspends without requesting a deletion
    monkeypatch.setattr(memory, "STARTED", memory.time.time())
    assert await (await place.start()).check() == []


async def test_without_a_log_nothing_is_told(place: ImportSite) -> None:
    driver = HrImport(settings(log=""), place.slot, place.clock)
    await driver.put_hierarchy([ward("W1")])
    place.run()
    assert await heard(driver) == []
    assert await driver.put_hierarchy([ward("W2", "W1")]) == [ACCEPTED]


async def test_a_folder_cannot_be_asked(driver: HrImport) -> None:
    assert await driver.find_account("999-1") is None
    assert await driver.find_candidates([AccountSearchCriteria("999-1"), AccountSearchCriteria("999-2")]) == [[], []]
    assert await driver.adopt("4", "999-1") == rejected("not-by-this-driver")
    await driver.close()


async def test_of_a_refused_row_it_is_known_whether_the_account_is_there(place: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE, TOM])
    place.run()
    await heard(driver)
    new = replace(TOM, idnumber="999-3", username="zoe", email="new@trust.example")
    await (await place.start()).update_account([replace(TOM, username="zoe")])
    place.run()
    (changed,) = await heard(await place.start())
    await (await place.start()).ensure_account([new])
    place.run()
    (made,) = await heard(await place.start())
    assert (changed.result, made.result) == (rejected("username-taken"), rejected("username-taken"))
    assert (changed.result.account_exists, made.result.account_exists) == (True, False)
