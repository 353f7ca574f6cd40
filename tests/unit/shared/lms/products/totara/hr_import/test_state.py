"""The state that the HR Import driver keeps across restarts."""

from dataclasses import replace
from pathlib import Path

import pytest

from shared.errors import ConfigurationError
from shared.lms.products.totara.hr_import import state as memory
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.migrations.state_files import migrate_hr_import
from shared.lms.writer_port import AccountSearchCriteria, ProfileField
from tests.support.lms.totara import RELEASED
from tests.unit.shared.lms.conformance.rig_totara import ImportSite
from tests.unit.shared.lms.products.totara.hr_import.conftest import (
    ACCEPTED,
    APPLIED,
    TOM,
    ZOE,
    rejected,
    results_by_key,
    rows,
    settings,
    take_results,
    ward,
)

"""The state file of release 0.1.0 after sending ZOE and a ward."""


async def test_deferred_results_survive_a_restart(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    import_site.run()
    assert await results_by_key(await import_site.start()) == {"999-1": APPLIED}
    assert await (await import_site.start()).fetch_deferred_results() == []


async def test_unacknowledged_results_are_returned_again_after_a_restart(
    import_site: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    import_site.run()
    first = await driver.fetch_deferred_results()
    assert first == await driver.fetch_deferred_results() != []
    assert await take_results(await import_site.start()) == first
    assert await (await import_site.start()).fetch_deferred_results() == []


async def test_results_arriving_before_the_acknowledgement_are_returned_next_time(
    import_site: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    import_site.run()
    assert [deferred.key for deferred in await driver.fetch_deferred_results()] == ["999-1"]
    await driver.ensure_account([replace(ZOE, idnumber="999-2", username="tom", email="tom@trust.example")])
    import_site.run()
    await driver.check()
    await driver.acknowledge_results()
    assert [deferred.key for deferred in await driver.fetch_deferred_results()] == ["999-2"]


async def test_sent_row_keeps_its_modified_time_after_a_restart(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    (first,) = rows(import_site, "user")
    import_site.run()
    await (await import_site.start()).ensure_account([ZOE])
    assert rows(import_site, "user") == [first]


@pytest.mark.parametrize("released", [RELEASED, RELEASED.replace(', "heard": []', "")])
async def test_state_file_of_an_earlier_release_is_migrated_once(
    import_site: ImportSite, tmp_path: Path, released: str
) -> None:
    legacy_file = tmp_path / "memory.json"
    legacy_file.write_text(released)
    await migrate_hr_import(tmp_path, import_site.storage)
    legacy_file.write_text("no more")
    await migrate_hr_import(tmp_path, import_site.storage)
    driver = await import_site.start()
    await driver.ensure_account([ZOE])
    assert [row["timemodified"] for row in rows(import_site, "user")] == ["1795328100"]
    import_site.run()
    assert await results_by_key(await import_site.start()) == {"999-1": APPLIED}
    assert await driver.put_hierarchy([ward("W2", "W1")]) == [ACCEPTED]


async def test_saved_state_has_no_names_or_emails(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([replace(ZOE, fields=(ProfileField("dob", "1990-02-01", "date"),))])
    saved = str(import_site.storage.entries)
    assert "999-1" in saved
    assert not any(word in saved for word in ("Zo", "Placeholder", "@", "1990"))


async def test_invalid_state_file_is_refused(import_site: ImportSite, tmp_path: Path) -> None:
    (tmp_path / "memory.json").write_text("[]")
    with pytest.raises(ConfigurationError, match=r"not a valid state file for the HR Import driver\. Remove it"):
        await migrate_hr_import(tmp_path, import_site.storage)
    assert import_site.storage.entries == {}


async def test_site_that_deletes_users_has_a_finding_until_it_is_fixed(
    import_site: ImportSite, driver: HrImport, monkeypatch: pytest.MonkeyPatch
) -> None:
    import_site.site.settings.delete_mode = "delete"
    await driver.ensure_account([ZOE])
    import_site.run()
    await driver.suspend(["999-1"])
    import_site.run()
    await driver.fetch_deferred_results()
    assert [finding.code for finding in await (await import_site.start()).check()] == [
        "delete-mode"
    ]  # other replicas see it too
    state = await memory.ImportState.load(import_site.storage)
    keep_mode_driver = HrImport(settings(delete_mode="keep"), import_site.drop_folder, import_site.clock, state=state)
    assert await keep_mode_driver.check() == []  # this mode suspends without requesting a deletion
    monkeypatch.setattr(memory, "STARTED", memory.time.time())
    assert await (await import_site.start()).check() == []


async def test_without_a_log_there_are_no_deferred_results(import_site: ImportSite) -> None:
    driver = HrImport(settings(log=""), import_site.drop_folder, import_site.clock)
    await driver.put_hierarchy([ward("W1")])
    import_site.run()
    assert await take_results(driver) == []
    assert await driver.put_hierarchy([ward("W2", "W1")]) == [ACCEPTED]


async def test_lookups_are_not_supported(driver: HrImport) -> None:
    assert await driver.find_account("999-1") is None
    assert await driver.find_candidates([AccountSearchCriteria("999-1"), AccountSearchCriteria("999-2")]) == [[], []]
    assert await driver.adopt("4", "999-1") == rejected("not-by-this-driver")
    await driver.close()


async def test_rejected_row_reports_whether_the_account_exists(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE, TOM])
    import_site.run()
    await take_results(driver)
    new = replace(TOM, idnumber="999-3", username="zoe", email="new@trust.example")
    await (await import_site.start()).update_account([replace(TOM, username="zoe")])
    import_site.run()
    (changed,) = await take_results(await import_site.start())
    await (await import_site.start()).ensure_account([new])
    import_site.run()
    (created,) = await take_results(await import_site.start())
    assert (changed.result, created.result) == (rejected("username-taken"), rejected("username-taken"))
    assert (changed.result.account_exists, created.result.account_exists) == (True, False)
