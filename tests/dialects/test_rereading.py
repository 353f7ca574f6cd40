"""After a profile is corrected and the correction released, the LMS is as if the profile had always been right."""

import json

import pytest

from shared.contracts.administration import dead_letters
from shared.contracts.attention.tasks import LIST_TASK_CAUSES
from shared.contracts.feeds import ingest
from shared.contracts.lms.approvals import APPROVE_FILE
from shared.contracts.staff import erasure
from tests.dialects import misreading
from tests.dialects.misreading import (
    NIGHTS,
    RIGHT_LMS,
    describe_lms,
    forget_record_type,
    join_training_id,
    renew_in_place,
    swap_columns,
    swap_day_and_month,
    take_as_current_state,
    write_file,
)
from tests.dialects.profiled_site import REASON, VPD, Site
from tests.e2e import story as sample
from tests.e2e.trusts import open_lms
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.personal_data import search_tables
from tests.support.sweeps import choose_part

DELETED_TRAINING = "9001 BLS 2025-10-03 2026-10-03 current"

MISTAKES = {
    "day and month": ([], swap_day_and_month),
    "day and month in the ID": ([join_training_id], swap_day_and_month),
    "day and month where ESR renews in place": ([renew_in_place], swap_day_and_month),
    "first and last name": ([], swap_columns("PRA", "last_name", "first_name")),
    "person ID and employee number": ([], swap_columns("PRA", "person_id", "employee_number")),
    "person and record ID": ([], swap_columns("CMA", "person_id", "competency_element_id")),
    "hire date and start": ([], swap_columns("PRA", "effective_start", "hire_date")),
    "unknown deletions": ([], forget_record_type("CMD")),
    "current state": ([], take_as_current_state),
}
"""What the right profile has, and the edit that makes it wrong."""


@pytest.fixture
def site(tmp_path):
    with reuse_database(tmp_path) as server:
        site = Site(tmp_path, [VPD])
        site.url = server.url
        yield site


async def misread(site, *edits):
    site.write_profile(*edits)
    async with site.open():
        await site.run_nights(*NIGHTS)


async def test_each_mistake_is_corrected_once_released(tmp_path):
    mistakes = {str(vpd): name for vpd, name in enumerate(choose_part(MISTAKES, 3, "misreadings"), 901)}
    site = Site(tmp_path, list(mistakes))

    def describe_all():
        return {name: describe_lms(tmp_path, vpd) for vpd, name in mistakes.items()}

    with reuse_database(tmp_path):
        for vpd, name in mistakes.items():
            site.write_profile(*MISTAKES[name][0], MISTAKES[name][1], vpd=vpd)
        async with site.open():
            await site.run_nights(*NIGHTS)
        wrong = describe_all()
        for vpd, name in mistakes.items():
            site.write_profile(*MISTAKES[name][0], vpd=vpd)
        async with site.open():
            assert describe_all() == wrong
            await site.release()
            assert describe_all() == dict.fromkeys(wrong, RIGHT_LMS)

            await site.run_nights([])
            for vpd in mistakes:
                await site.client.call(ingest.REREAD_FILES.at(vpd), **REASON)
            await site.bridge.until_idle()
            findings = {name: (await site.get_rereading(vpd)).findings for vpd, name in mistakes.items()}
            issues = {name: await site.list_issues(vpd) for vpd, name in mistakes.items()}

    if "day and month" in wrong:
        assert "9001 FIRE 2025-12-01 2027-12-01 current" in wrong["day and month"]
    assert describe_all() == dict.fromkeys(wrong, RIGHT_LMS)
    assert findings == {name: [] for name in wrong}
    assert issues == {name: set() for name in wrong}


async def test_misread_training_leaves_the_lms_although_what_esr_deletes_stays(tmp_path):
    site = Site(tmp_path, [VPD], on_removal="report")
    with reuse_database(tmp_path):
        await misread(site, join_training_id, swap_day_and_month)
        site.write_profile(join_training_id)
        async with site.open():
            await site.release()

    deleted_in_esr = "9001 BLS 2025-03-10 2026-03-10 current"
    assert describe_lms(tmp_path, VPD) == sorted([*RIGHT_LMS, deleted_in_esr])


async def test_a_held_correction_follows_later_files_and_profiles(site):
    await misread(site, swap_day_and_month)
    site.write_profile(swap_columns("PRA", "last_name", "first_name"))
    async with site.open():
        assert (await site.get_rereading()).correction == "correction-1"
    site.write_profile()
    async with site.open():
        await site.run_nights([])
        assert (await site.get_rereading()).correction == "correction-2"
        assert "file-held F024" in await site.list_issues()
        [task] = await site.client.call(LIST_TASK_CAUSES.on("ingest").at(VPD))
        assert (task.page, "profile" in task.meaning) == ("files/correction-2", True)

        # It is released just as a newer file arrives, which it must not overwrite.
        await site.run_nights([f"CMA~9001~71~31~{sample.FIRE}~13/01/2025~13/01/2027"])
        with pytest.raises(Exception, match="because it is discarded"):
            await site.client.call(APPROVE_FILE.at(VPD, "correction-2"), checksum=task.subject, **REASON)
        await site.release()

    assert "9001 FIRE 2025-01-13 2027-01-13 current" in describe_lms(site.folder, VPD)


async def test_a_held_correction_follows_the_replays_of_its_failed_records(site):
    person = misreading.FULL[5].replace("04/02/1980", "04/04/1980").replace("20/01", "01/01").replace("12/01", "01/01")
    training = [f"CMA~9004~7{day}~33~{sample.RESUSCITATION}~{day}/11/2025~" for day in (24, 25)]
    site.write_profile(swap_day_and_month)
    async with site.open():
        await site.run_nights([*misreading.FULL[:2], person, *training])
    site.write_profile()
    async with site.open():
        shown = [(await site.get_rereading()).findings]
        for letter in await site.client.call(dead_letters.LIST_LETTERS.at(VPD)):
            replay = dead_letters.EDIT_AND_REPLAY_LETTER.at(VPD, letter.id)
            await site.client.call(replay, columns={"date_from": f"{letter.line + 19}/11/2025"}, **REASON)
            await site.bridge.until_idle()
            shown.append((await site.get_rereading()).findings)
        issues = await site.list_issues()

    counts = [[finding.partition(",")[0] for finding in findings] for findings in shown]
    assert counts == [["2 training records added"], ["1 training record added"], []]
    assert issues == set()


async def test_an_edited_record_is_corrected_and_keeps_only_its_edit(site):
    lines = [
        line.replace("04/02/1980", "04/02/1980X").replace("~20/01/2020~", "~32/01/2020~") for line in misreading.FULL
    ]
    edit = {"effective_start": "20/01/2020", "date_of_birth": "04/02/1980", "office_email": "edited@trust.example"}
    site.write_profile(swap_columns("PRA", "last_name", "first_name"))
    async with site.open():
        await site.run_nights(lines, *misreading.CHANGES)
        (letter,) = await site.client.call(dead_letters.LIST_LETTERS.at(VPD))
        await site.client.call(dead_letters.EDIT_AND_REPLAY_LETTER.at(VPD, letter.id), columns=edit, **REASON)
        await site.bridge.until_idle()
    site.write_profile()
    async with site.open():
        await site.release()
        await site.client.call(ingest.REREAD_FILES.at(VPD), **REASON)
        await site.bridge.until_idle()
        assert (await site.get_rereading()).findings == []

    assert describe_lms(site.folder, VPD) == RIGHT_LMS
    assert edit["office_email"] in {account["email"] for account in open_lms(site.folder, VPD).accounts()}


async def test_a_new_column_that_is_ignored_asks_for_nothing(site):
    await misread(site)
    site.write_profile(lambda profile: profile["records"]["PRA"].insert(2, "pronouns X(30) I"))
    async with site.open():
        await site.run_nights([misreading.FULL[2].replace("~9001~", "~9001~she~")])
        await site.client.call(ingest.REREAD_FILES.at(VPD), **REASON)
        await site.bridge.until_idle()
        assert await site.list_issues() == set()

    assert describe_lms(site.folder, VPD) == RIGHT_LMS


async def test_a_mistyped_profile_changes_nothing_and_its_correction_ends_with_it(site):
    await misread(site)
    site.write_profile(swap_day_and_month)
    async with site.open():
        findings = (await site.get_rereading()).findings
    site.write_profile()
    async with site.open():
        assert await site.list_issues() == set()

    assert findings[0].startswith("2 lines cannot be read with this profile")
    assert not [finding for finding in findings if "removed" in finding]
    assert describe_lms(site.folder, VPD) == RIGHT_LMS


async def test_an_unknown_record_type_is_a_task_until_the_profile_has_it(site):
    site.write_profile(forget_record_type("CMD"))
    async with site.open():
        await site.run_nights(*NIGHTS)
        assert await site.list_issues() == {"record-type-unknown CMD"}
    assert DELETED_TRAINING in describe_lms(site.folder, VPD)

    site.write_profile(
        forget_record_type("CMD"), lambda profile: profile.update(kinds_records={"ignore_silently": ["CMD"]})
    )
    async with site.open():
        assert await site.list_issues() == set()


async def test_skipped_lines_are_loaded_although_another_layout_has_changed_since(site):
    await misread(site, forget_record_type("CMD"))
    site.write_profile(lambda profile: profile["records"]["PRA"].append("title X(30) O"))
    async with site.open():
        await site.release()
        assert await site.list_issues() == {"full-file-needed profile-changed"}

    assert describe_lms(site.folder, VPD) == RIGHT_LMS


@pytest.mark.sweep(2)
@pytest.mark.parametrize("right", [[], [join_training_id]], ids=["ESR's ID", "joined ID"])
async def test_a_short_archive_needs_a_full_file(site, right):
    await misread(site, *right, swap_day_and_month)
    max(site.folder.rglob("archive/*/*.dat"), key=lambda path: path.stat().st_size).unlink()
    site.write_profile(*right)
    async with site.open():
        assert "full-file-needed profile-changed" in await site.list_issues()
        await site.release()
        assert "9003 A Placeholder" not in describe_lms(site.folder, VPD)  # the later files are enough for a leaver

        current = [line for line in misreading.FULL if "~76~" not in line and "PRA~9003" not in line]
        await site.run_nights([*current, *misreading.CHANGES[0][:2], misreading.CHANGES[1][1]], is_full=True)
        if (await site.get_rereading()).correction:
            await site.release()
        assert not {issue for issue in await site.list_issues() if issue.startswith(("full-file", "file-held"))}

    assert [line for line in describe_lms(site.folder, VPD) if not line.endswith("history")] == RIGHT_LMS


@pytest.mark.sweep(2)
@pytest.mark.parametrize("erased_as", ["9003", "2993"])
async def test_erased_people_stay_erased(site, erased_as):
    mistake = swap_columns("PRA", "person_id", "employee_number")
    await misread(site, mistake if erased_as == "2993" else swap_columns("PRA", "effective_start", "hire_date"))
    async with site.open():
        await site.client.call(erasure.ERASE_PERSON.at(VPD), person_id=erased_as, **REASON)
        await site.bridge.until_idle()
    site.write_profile()
    async with site.open():
        await site.release()
        await site.client.call(ingest.REREAD_FILES.at(VPD), **REASON)
        await site.bridge.until_idle()
        assert (await site.get_rereading()).findings == []

    assert await search_tables(site.url, ["Placeholder", "placeholder@"]) == {}
    corrections = [path.read_text() for path in site.folder.rglob("archive/*/*.dat") if path.read_text()[0] == "{"]
    assert ["Placeholder" in text for text in corrections] == [False]


async def test_a_misread_period_is_corrected_although_a_full_file_has_replaced_it(site):
    def read_years_as_months(profile):
        profile["records"]["CDA"][-1] = "units X(30) I"
        profile["meaning"]["CDA"] = {"record": "competence", "facts": {"renewal_period_units": {"constant": "Month"}}}

    lines = [*misreading.FULL, f"CMA~9004~79~31~{sample.FIRE}~20/01/2025~"]
    site.write_profile(read_years_as_months)
    async with site.open():
        await site.run_nights(lines)
    site.write_profile()
    async with site.open():
        await site.run_nights(lines, is_full=True)
        await site.release()
        await site.client.call(ingest.REREAD_FILES.at(VPD), **REASON)
        await site.bridge.until_idle()
        assert (await site.get_rereading()).findings == []

    assert "9004 FIRE 2025-01-20 2027-01-20 current" in describe_lms(site.folder, VPD)


@pytest.mark.sweep(6)
@pytest.mark.parametrize("shown", ["before the edit", "after the edit", "before and after"])
@pytest.mark.parametrize(("day", "in_esr"), [("2025-06-12", "06/12/2025"), ("2025-12-06", "12/06/2025")])
async def test_a_completion_that_was_sent_with_a_wrong_date_is_reported_and_counts_once(site, day, in_esr, shown):
    copy = [f"CMA~9005~78~33~{sample.RESUSCITATION}~{in_esr}~"]
    row = f"1,{VPD}-9005,BLS,{day}T09:17:00Z"
    site.write_profile(swap_day_and_month)
    async with site.open():
        await site.run_nights(misreading.FULL)
        sample.put(
            site.folder,
            VPD,
            "done.csv",
            f"reference,user_idnumber,certification_idnumber,completed_at\n{row}\n".encode(),
        )
        await site.bridge.until_idle()
        [sent] = (site.folder / VPD / "to-esr").iterdir()
        assert f"~9005~33~~{in_esr}~" in sent.read_text()
        await site.run_nights(copy if "before" in shown else [])
    site.write_profile()
    async with site.open():
        await site.run_nights(copy if "after" in shown else [])
        await site.release()
        assert {issue for issue in await site.list_issues() if "differences" in issue} == {"differences still-in-esr"}

    assert [line for line in describe_lms(site.folder, VPD) if line.startswith("9005 BLS") and day not in line] == []


def test_the_command_shows_a_preview_and_what_to_do_next(tmp_path):
    site = Site(tmp_path, [VPD])
    site.write_profile(swap_day_and_month)
    full_file = write_file(tmp_path, VPD, 0, misreading.FULL)
    options = ("--why", "corrected", "--now", "2026-03-02T07:00")
    with reuse_database(tmp_path):
        run_cli("once", tmp_path, "--now", "2026-03-02T06:00", code=None)
        site.write_profile()
        shown = run_cli("files", "reread", tmp_path, *options).stdout
        hold = json.loads(run_cli("approvals", "show", tmp_path, "file-correction-1", "--json").stdout)
        run_cli("approvals", "approve", tmp_path, hold["id"], "--checksum", hold["checksum"], *options)
        again = run_cli("files", "reread", tmp_path, *options).stdout

    assert (
        f"4 training records with another date_from, such as {full_file} line 9: 2025-12-01 becomes 2025-01-12" in shown
    )
    assert f"next: esrbridge approvals show {tmp_path} --trust {VPD} file-correction-1" in shown
    assert "1980" not in shown
    assert again == "Read 1 archived file again. No stored record needs correcting.\n"
