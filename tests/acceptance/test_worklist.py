"""An ESR without withdrawals: its administrator works through a list, and the bridge follows."""

from datetime import UTC, datetime, time

from tests.acceptance.trust import FIRE, SAFEGUARDING, account
from tests.support.acceptance.holds import decide, show

PROFILE = "extends: esr-cstf\nkinds_records: {CMP: [TCA]}\n"


def test_entries_close_by_the_feed_by_hand_or_when_no_longer_needed(trust, tmp_path):
    (tmp_path / "own.yaml").write_text(PROFILE)
    trust.settings["profile"] = str(tmp_path / "own.yaml")
    people, day = [trust.employ() for _ in range(4)], trust.ago(20)
    removed, barred, restored, by_hand = people
    recalled = trust.employ()
    entered_again = datetime.combine(day, time(14, 30), UTC)
    trust.run_nights()
    for person in people:
        trust.lms.complete(account(person), "FIRE", day)
    trust.lms.complete(account(recalled), "SGA", day)
    trust.run_nights(2)
    for person in (removed, restored, by_hand):
        trust.lms.remove(account(person), "FIRE", day)
    withdrawal = ("--reference", f"L{trust.vpd}-{sorted(people).index(barred) + 1:010d}", "--why", "wrong person")
    trust.run("completions withdraw", *withdrawal)
    trust.run("completions recall open", "--course", "SGA", "--why", "false")
    decide(trust, "approve", show(trust, "recall-1"))
    trust.run_nights()

    entries = {entry["person_id"]: entry for entry in trust.run("completions worklist")}
    assert entries.keys() == {*people, recalled}
    assert "esr-worklist" in str(trust.report)
    assert (trust.valid_until(removed, FIRE), trust.lms.completions(account(removed), "FIRE")) == (None, set())
    (row,) = trust.run("completions recall show", 1, "--list", "outstanding")["rows"]
    assert (row["person_id"], row["in_esr"], row["in_lms"]) == (recalled, "worklist", "origin")
    assert trust.valid_until(recalled, SAFEGUARDING) is None

    for person in (removed, barred, by_hand, recalled):
        trust.esr.delete(entries[person]["esr_record_id"])
    trust.run("completions done", "--reference", entries[by_hand]["reference"], "--why", "seen in ESR")
    assert len(trust.run("completions worklist")) == 4
    trust.lms.complete(account(restored), "FIRE", day)
    trust.run_nights()
    assert (trust.run("completions worklist"), trust.people_needing_attention()) == ([], set())
    assert trust.run("completions recall show", 1)["is_clear"]

    trust.lms.complete(account(removed), "FIRE", entered_again)
    trust.run("completions withdraw", *withdrawal, "--undo")
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in people] == [[day], [day], [day], []]
    assert (len(trust.received_by_esr()), trust.people_needing_attention()) == (7, set())
