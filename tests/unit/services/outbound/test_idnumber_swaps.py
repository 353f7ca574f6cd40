"""Which refused idnumbers are retried, and which accounts give theirs up first."""

import pytest

from services.outbound.model.changes import Change
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.idnumber_swaps import decide_releases, list_swaps
from shared.lms.linking_port import IdnumberChange
from shared.lms.writer_port import Account


def build_changes(moves):
    """``ab`` is an account that has the idnumber a, and should have b."""
    changes = []
    for old, new in moves.split():
        before = Account(f"999-{old}", old, "Fern", "Sampleton", "", "PERM", own_idnumber=old)
        after = IdnumberChange(old, new, is_imported=False)
        changes.append(Change(old, "set_idnumbers", after, NoLimit.STARTER, before, key=before.idnumber))
    return changes


@pytest.mark.parametrize(
    ("refused", "written", "retried", "released"),
    [
        ("ab bc ca", "", "abc", "abc"),
        ("ab bc", "cd", "ab", "b"),
        ("ab bc cd", "", "", ""),
        ("ab ba cd", "", "ab", "ab"),
    ],
    ids=["ring", "slipped rows", "a stranger has the last", "swap beside a stranger"],
)
def test_account_gives_up_its_idnumber_only_if_it_can_have_the_right_one(refused, written, retried, released):
    swaps = list_swaps(build_changes(refused), build_changes(written))
    assert [change.person_id for change in swaps] == list(retried)
    assert [change.after.idnumber for change in decide_releases(swaps)] == [f"999-{name}" for name in released]
