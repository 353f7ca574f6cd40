"""A database that is restored, or rebuilt from the archive, does not bring erased people back."""

import shutil

import pytest

from tests.acceptance.trust import FIRE, account
from tests.support.acceptance.erasure import ERASE, copy_database, list_causes, search
from tests.support.personal_data import search_files


@pytest.mark.usefixtures("own_database")
def test_erasures_since_the_backup_are_applied_again_unless_the_person_is_back(trust):
    leaver, rehire, _ = trust.employ(), trust.employ(), trust.employ()
    trust.esr.edit_person(leaver, last_name="Quillfeather")
    trust.esr.add(leaver, FIRE, trust.ago(200))
    trust.run_nights()
    copy_database(trust, target="while_employed")
    trust.lms.complete(account(leaver), "RESUS", trust.clock.today())
    for person in (leaver, rehire):
        trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)
    copy_database(trust, target="after_leaving")
    for person in (leaver, rehire):
        trust.run("people erase", person, *ERASE)
    trust.lms.delete_account(account(leaver))
    trust.esr.rehire(rehire)
    trust.run_nights()
    records = [trust.folder / trust.vpd / "erasures.txt", trust.folder / "state/archive" / trust.vpd / "erasures.txt"]
    assert not search_files(records[0].parent, [leaver]).get("erasures.txt")
    accounts, emails = trust.lms.accounts(), trust.lms.emails()

    for backup, lost in zip(("while_employed", "after_leaving"), records, strict=True):
        copy_database(trust, source=backup)
        lost.unlink()
        trust.run("once", "--json", code=None)

        assert search(trust, ["Quillfeather"]) == {}
        assert trust.run("people erase", rehire, "--json", code=1)["status"] == "active"
        assert (trust.lms.accounts(), trust.lms.emails()) == (accounts, emails)
        assert records[0].read_bytes() == records[1].read_bytes()

    # The same entries from another installation, and this one's cut short, erase nobody but say so.
    copy_database(trust, source="after_leaving")
    title, *lines = records[0].read_text().splitlines(keepends=True)
    records[0].write_text("".join([f"{title[:-9]}00000000\n", *lines]))
    records[1].write_text(title + lines[0][:40])
    trust.report = trust.run("once", "--json")

    assert search(trust, ["Quillfeather"])
    assert list_causes(trust) == [("erasure-record", "rejected")]
    assert trust.run("people retention", "--json")["recorded"] == {leaver: "rejected"}
    for record in records:
        [rejected] = record.parent.glob("erasures-rejected-*.txt")
        shutil.move(rejected, trust.folder.parent / rejected.name)
    trust.report = trust.run("once", "--json")
    assert list_causes(trust) == []
