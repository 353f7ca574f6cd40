"""Advice about files."""

import shutil
from unittest.mock import patch

from esrbridge.folder import archive_of
from shared.config import WEEKDAYS
from shared.contracts.attention.issues import IssueKind
from shared.messaging.consumer import Consumer
from tests.acceptance.trust import FIRE, RESUSCITATION
from tests.advice.case import WHY
from tests.advice.steps import (
    execute,
    get_folder,
    get_number,
    go_live_with_staff_list,
    put_export,
    put_file,
    put_staff_list,
    save_profile,
    write_tomorrows_file,
)
from tests.advice.table import row
from tests.support.acceptance.holds import answer

EVERY_DAY = {"days": list(WEEKDAYS), "latest": "05:00"}


def write_news(case, trust):
    """Return a person, and ESR's next file, which has their training."""
    (person,) = case.go_live()
    trust.esr.add(person, FIRE, trust.ago(5))
    return person, write_tomorrows_file(trust)


def take_away(path):
    content = path.read_bytes()
    path.unlink()
    return content


@row(IssueKind.FILE_LATE, nights=1)
@row(IssueKind.FILE_LATE, nights=2)
def file_does_not_come(case, trust, nights):
    trust.settings["calendar"] = EVERY_DAY
    person, path = write_news(case, trust)
    late = {path: take_away(path)}
    trust.run_nights(esr_runs=False)
    for _ in range(1, nights):
        path = write_tomorrows_file(trust)
        late[path] = take_away(path)
        trust.run_nights(esr_runs=False)
    case.expect("Ask the ESR service desk for the file.", code="missed-night" if nights > 1 else "")

    for path, content in late.items():
        put_file(path, content)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FEED_SILENT)
def esr_sends_nothing(case, trust):
    trust.settings["calendar"] = {"silent_after_days": 2}
    (person,) = case.go_live()
    trust.esr.add(person, FIRE, trust.ago(5))
    trust.run_nights(2, esr_runs=False)
    case.expect(
        "Check that the bridge can access the ESR files, then contact the ESR service desk.",
        beside=[IssueKind.FILE_LATE],
    )

    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_HELD, is_kept=True)
@row(IssueKind.FILE_HELD, is_kept=False)
def earlier_file_is_missing(case, trust, is_kept):
    person, path = write_news(case, trust)
    content = take_away(path)
    trust.run_nights(esr_runs=False)
    trust.run_nights()
    case.expect("Ask ESR for the missing file", "If ESR no longer has it, request a full file.", code="F006")

    if is_kept:
        put_file(path, content)
    else:
        trust.run("files request", *WHY, "--json")
    trust.run_nights(1 if is_kept else 2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_HELD)
def full_file_leaves_people_out(case, trust):
    people = case.go_live(12)
    trust.esr.add(people[0], FIRE, trust.ago(5))
    path = trust.esr.write_full(get_folder(trust, "from-esr"), trust.ago(-2))
    header, *lines, _ = path.read_bytes().splitlines(keepends=True)
    lines = [line for line in lines if not any(person.encode() in line for person in people)]
    put_file(path, b"".join([header, *lines, b"TRL~%d\r\n" % len(lines)]))
    trust.run_nights(esr_runs=False)
    case.expect("If it is not, discard it and request another.", code="F018")

    trust.run("files discard", path.name, *WHY, "--json")
    trust.run("files request", *WHY, "--json")
    trust.run_nights(2)
    case.assert_trained(people[0], FIRE, trust.ago(5))
    assert not any(trust.lms.account(trust.account(person)).suspended for person in people)


@row(IssueKind.FILE_QUARANTINED, cut="in a record")
@row(IssueKind.FILE_QUARANTINED, cut="after the header")
def file_is_cut_off(case, trust, cut):
    person, path = write_news(case, trust)
    whole = path.read_bytes()
    put_file(path, whole[: whole.index(b"\n") + (40 if cut == "in a record" else 1)])
    trust.run_nights(esr_runs=False)
    case.expect("It is cut off. Fetch it again, and put it into the same folder.", runbook="Do not discard it")
    listed = trust.run_for_text("files list")
    assert "F025: The file is cut off" in listed
    assert "fetch the whole file again" in listed
    assert not [word for word in ("profile", "discard", "columns") if word in listed]

    put_file(path, whole)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_QUARANTINED)
def export_is_cut_off(case, trust):
    people = case.go_live(3)
    path = put_export(trust, [f"C{person},{get_number(trust, person)},FIRE,2026-02-15" for person in people])
    whole = path.read_bytes()
    put_file(path, whole.removesuffix(b"5\r\n"))
    trust.run_nights()
    case.expect("It is cut off. Fetch it again, and put it into the same folder.", code="L010")

    put_file(path, whole)
    trust.run_nights(2)
    assert [str(day) for person in people for day in trust.esr.days(person, FIRE)] == ["2026-02-15"] * 3


@row(IssueKind.FILE_QUARANTINED)
def esr_has_added_a_column(case, trust):
    person, path = write_news(case, trust)
    put_file(path, path.read_bytes().replace(b"\r\nTRL", b"~new\r\nTRL"))
    trust.run_nights(esr_runs=False)
    case.expect("If the profile is wrong, correct it and recheck the file.", code="F010")
    assert "esrbridge files recheck" in trust.run_for_text("files list")

    trust.settings["profile"] = save_profile(trust, "extends: esr-cstf\nrecords: {CMA: {add: [added X(30) I]}}\n")
    trust.write_settings()
    trust.run("files recheck", path.name, *WHY, "--json")
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_QUARANTINED)
def file_was_renamed(case, trust):
    person, path = write_news(case, trust)
    renamed = path.rename(path.with_name("tuesday.dat"))
    trust.run_nights(esr_runs=False)
    case.expect("Ask its sender for it under its original name, and discard this one.", code="F001")

    put_file(path, renamed.read_bytes())
    trust.run("files discard", renamed.name, *WHY, "--json")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_QUARANTINED)
def file_comes_after_newer_ones(case, trust):
    person, path = write_news(case, trust)
    content = take_away(path)
    trust.run_nights(esr_runs=False)
    newer = write_tomorrows_file(trust)
    trust.run_nights(esr_runs=False)
    answer(trust, "approve", f"file-{newer.name}")
    put_file(path, content)
    trust.run_nights()
    case.expect("so it cannot be applied. Request a full file.", code="F015")

    trust.run("files request", *WHY, "--json")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FULL_FILE_NEEDED)
def damaged_file_was_discarded(case, trust):
    person, path = write_news(case, trust)
    put_file(path, path.read_bytes()[:-20])
    trust.run_nights(esr_runs=False)
    trust.run("files discard", path.name, *WHY, "--json")
    case.expect("Request a full file from ESR.")

    trust.run("files request", *WHY, "--json")
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_LOST)
def archive_loses_a_waiting_file(case, trust):
    person, first = write_news(case, trust)
    first_content = take_away(first)
    trust.run_nights(esr_runs=False)
    trust.esr.add(person, RESUSCITATION, trust.ago(4))
    second = write_tomorrows_file(trust)
    trust.run_nights(esr_runs=False)
    second_content = take_away(second)
    shutil.rmtree(archive_of(trust.folder) / trust.vpd)
    put_file(first, first_content)
    trust.run_nights(esr_runs=False)
    case.expect("Ask the sender for the same file, then put it in its folder.")

    put_file(second, second_content)
    trust.run_nights()
    case.assert_trained(person, RESUSCITATION, trust.ago(4))


@row(IssueKind.PROFILE_INCOMPLETE, own_bridge=True)
def profile_has_a_typing_error(case, trust):
    trust.settings["profile"] = save_profile(trust, "extends: esr-cstf\n")
    (person,) = case.go_live()
    trust.esr.add(person, FIRE, trust.ago(5))
    save_profile(trust, "extends: esr-cstf\nphysical: {delimeter: '~'}\n")
    case.expect("Run `esrbridge check` and fix the errors it lists.")

    assert "delimeter" in trust.run_for_text("check", code=1)
    save_profile(trust, "extends: esr-cstf\nphysical: {delimiter: '~'}\n")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.FILE_STUCK, own_bridge=True)
def messages_are_lost(case, trust):
    person, _ = write_news(case, trust)
    settle = Consumer.settle

    async def settle_others(consumer, *arguments):
        if consumer.queue != "competency.records":
            await settle(consumer, *arguments)

    with patch.object(Consumer, "settle", settle_others):
        trust.run_nights(esr_runs=False)
    # A file's progress is timed on the database's clock, which a story cannot move.
    execute(trust, "UPDATE ingest.files SET last_turn = last_turn - interval '2 hours'")
    case.expect("If they are not, resync the trust.")

    trust.run("admin resync", *WHY, "--json")
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.POSTS_STALE)
def staff_list_stops(case, trust):
    staff = go_live_with_staff_list(case, trust, stale_after_days=1)
    trust.run_nights(2)
    case.expect("Deliver a new one.")

    put_staff_list(trust, staff, role="Sister")
    trust.run_nights()
    assert len(trust.lms.jobs(trust.account(staff[0]))) == 1


@row(IssueKind.RECORD_TYPE_UNKNOWN)
def esr_has_added_a_record_type(case, trust):
    person, path = write_news(case, trust)
    put_file(path, path.read_bytes().replace(b"TRL~1", b"XYA~1~new\r\nTRL~2"))
    trust.run_nights(esr_runs=False)
    case.expect("list it under `kinds_records.ignore_silently`", code="XYA")

    profile = "extends: esr-cstf\nkinds_records: {ignore_silently: {add: [XYA]}}\n"
    trust.settings["profile"] = save_profile(trust, profile)
    trust.run_nights()
    case.assert_trained(person, FIRE, trust.ago(5))
