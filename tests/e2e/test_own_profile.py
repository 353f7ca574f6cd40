"""What the LMS holds when ESR renames, mistypes or uses a new word, and when a profile is wrong."""

import pytest

from esrbridge.reports.report import collect_report
from services.console import store as console
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.validation import RecordValidator
from tests.e2e import feed
from tests.e2e.trusts import DAY, advance_clock, open_folder, open_lms, open_trust, write_settings
from tests.support.profiles import EXAMPLE, MARKED_DELETIONS, NAMED_ACHIEVEMENTS, build_feed, build_person, vary_example

pytestmark = pytest.mark.usefixtures("reused_database")

FIRE = "NHS|CSTF|Fire Safety - 2 Years|"
DEFINITION = f"CDA~6~{FIRE}~20200101~~2~Year"


def deliver(folder, vpd, name, content):
    (folder / vpd / "from-esr").mkdir(parents=True, exist_ok=True)
    (folder / vpd / "from-esr" / name).write_bytes(content)


async def run_file(trust, number, *lines):
    deliver(
        trust.folder, trust.vpd, *build_feed(*lines, vpd=trust.vpd, kind="GOC" if number > 1 else "GOF", number=number)
    )
    return await trust.run_night()


async def replay(trust, **edits):
    async with trust.bridge.readers["console"].trust(trust.vpd) as connection:
        (letter,) = await console.list_letters(connection, trust.vpd)
    operator = DeadLetterCommands(trust.bridge.components["console"].work, "test", RecordValidator(trust.bridge.config))
    await operator.edit(trust.vpd, letter.id, edits, "corrected")
    await operator.replay(trust.vpd, letter.id, "corrected")
    return await trust.run_night()


def count_certifications(trust):
    return len(open_lms(trust.folder, trust.vpd).certifications()["current"])


async def test_an_achievement_and_a_mapping_with_a_definition_s_earlier_name_still_resolve(folder, vpds):
    async with open_trust(folder, next(vpds), profile=str(EXAMPLE)) as trust:
        await run_file(trust, 1, DEFINITION, build_person())
        report = await run_file(trust, 2, DEFINITION.replace("Safety", "safety"), f"CMA~9001~8~~{FIRE}~20260101~")
        assert (report["parked"], count_certifications(trust)) == ([], 1)


async def test_an_achievement_that_is_known_by_name_is_repeated_and_deleted_under_a_new_name(folder, vpds):
    (folder / "named.yaml").write_text(vary_example(NAMED_ACHIEVEMENTS))
    second_name, third_name = FIRE.replace("Safety", "safety"), FIRE.upper()
    async with open_trust(folder, next(vpds), profile="named.yaml") as trust:
        await run_file(trust, 1, DEFINITION, build_person(), f"CMA~9001~{FIRE}~20260101~")
        # Each line comes before its name is known, as it may with several replicas.
        await run_file(trust, 2, f"CMA~9001~{second_name}~20260101~")
        changed = await run_file(trust, 3, DEFINITION.replace(FIRE, second_name))
        held = open_lms(folder, trust.vpd).certifications()
        await run_file(trust, 4, f"CMD~9001~{third_name}~20260101")
        deleted = await run_file(trust, 5, DEFINITION.replace(FIRE, third_name))
        assert count_certifications(trust) == 0
    assert (len(held["current"]), held["history"]) == (1, [])
    assert (changed["parked"], changed["needs_somebody"]) == ([], [])
    assert deleted["needs_somebody"] == []
    assert all(file["adds_up"] for file in deleted["files"])


async def test_an_unreadable_period_certifies_nobody_until_it_is_corrected(new_trust):
    common = {"competence_id": "6", "date_from": "2026-01-01"}
    definition = common | {"competence_name": FIRE, "renewal_period_frequency": "2", "renewal_period_units": "Annum"}
    element = common | {"person_id": "1", "competency_element_id": "8", "competency_type": "PERSONAL"}
    lines = [("CDA", definition), ("LCA", {"location_id": "5"}), *feed.staff([1]), ("CMA", element)]
    new_trust.put(feed.name(new_trust.vpd, DAY, 1, full=True), feed.feed(new_trust.vpd, DAY, 1, lines, full=True))
    report = await new_trust.run_night()
    assert ([letter["line"] for letter in report["dead_letter_list"]], count_certifications(new_trust)) == ([2], 0)
    report = await replay(new_trust, renewal_period_units="Year")
    assert (report["dead_letter_list"], count_certifications(new_trust)) == ([], 1)


async def test_a_line_with_an_unknown_mark_counts_only_once_the_profile_explains_it(folder, vpds):
    vpd = next(vpds)
    (folder / "marks.yaml").write_text(vary_example(MARKED_DELETIONS))
    (folder / "more-marks.yaml").write_text(vary_example(MARKED_DELETIONS.replace("[I, U]", "[I, U, A]")))
    async with open_trust(folder, vpd, profile="marks.yaml") as trust:
        await run_file(trust, 1, DEFINITION, build_person(), "CMA~A~9001~6~20260101")
        report = await replay(trust)
        assert (len(report["dead_letter_list"]), count_certifications(trust)) == (1, 0)
    async with open_trust(folder, vpd, profile="more-marks.yaml") as trust:
        report = await replay(trust)
        assert (report["files"][0]["accounted"]["applied"], count_certifications(trust)) == (3, 1)


@pytest.mark.parametrize("wrong", ["kinds: [", vary_example("meaning: {CNF: none}")], ids=["invalid", "incomplete"])
async def test_a_wrong_profile_stops_only_its_own_trust_and_loses_nothing(folder, vpds, wrong):
    stopped, other = next(vpds), next(vpds)
    write_settings(folder, {stopped: {"profile": "ours.yaml"}, other: {"profile": str(EXAMPLE)}})
    for vpd in (stopped, other):
        deliver(folder, vpd, *build_feed(DEFINITION, build_person(), vpd=vpd, kind="GOF"))
    for profile, accounts in ((wrong, 0), (vary_example(), 1)):
        (folder / "ours.yaml").write_text(profile)
        async with open_folder(folder) as bridge:
            await bridge.until_idle()
            issues = (await collect_report(bridge))["trusts"][stopped]["needs_somebody"]
        assert [len(open_lms(folder, vpd).accounts()) for vpd in (stopped, other)] == [accounts, 1]
        assert any(issue["what"] == "profile-incomplete" for issue in issues) == (profile is wrong)


@pytest.mark.parametrize(("in_place", "history"), [(True, ["2024-06-01"]), (False, [])])
async def test_a_renewal_in_place_keeps_the_earlier_training_and_a_correction_does_not(folder, vpds, in_place, history):
    (folder / "in-place.yaml").write_text(vary_example(f"abilities: {{renews_in_place: {in_place}}}"))
    async with open_trust(folder, next(vpds), profile="in-place.yaml") as trust:
        for number, day in enumerate(("20240601", "20260201", "20260210"), start=1):
            await run_file(trust, number, DEFINITION, build_person(), f"CMA~9001~8~6~~{day}~")
    held = open_lms(folder, trust.vpd).certifications()
    assert {name: [row["completed_on"] for row in rows] for name, rows in held.items()} == {
        "current": ["2026-02-10"],
        "history": history,
    }


async def test_a_name_without_a_number_allows_one_completion_file_a_day(folder, vpds):
    changes = "kinds: {CMP: {name: 'L{date}.DAT'}}\nmeaning: {CNF: confirmation}"
    (folder / "daily.yaml").write_text(vary_example(changes))
    async with open_trust(folder, next(vpds), profile="daily.yaml") as trust:
        await run_file(
            trust, 1, DEFINITION, build_person(), build_person().replace("9001", "9002").replace("ern", "ay")
        )
        certification = next(
            row.certification for row in trust.bridge.config.trusts[0].mappings if row.competence == FIRE
        )
        for person in ("9001", "9002"):
            row = f"{person},{trust.vpd}-{person},{certification},2026-03-02T10:00:00"
            trust.put(f"{person}.csv", f"reference,user_idnumber,certification_idnumber,completed_at\n{row}\n".encode())
            await trust.run_night()
        advance_clock(trust, days=1)
        await trust.run_night()
    sent = {path.name: path.read_text().splitlines()[1][:10] for path in (folder / trust.vpd / "to-esr").iterdir()}
    assert sent == {"L20260303.DAT": "CMP~N~9001", "L20260304.DAT": "CMP~N~9002"}
