"""``esrbridge approvals show`` reads every page of one list, and prints stored text as text."""

import pytest

from esrbridge.targets.session import Session
from shared.contracts.lms.approvals import HeldChange, HoldDetails
from tests.support.cli import run_cli

SHOW = ("approvals", "show", "http://127.0.0.1", "repairs", "--trust", "951")
TOKEN = {"ESRBRIDGE_API_TOKEN": "a" * 40}


@pytest.fixture
def pages(monkeypatch):
    """A hold's two pages, by cursor. No request is sent."""
    hold = {"id": "repairs", "kind": "repairs", "checksum": "abc", "count": 2, "rejected": 0, "since": None}
    hold |= {"title": "Repairs", "on_approval": "", "on_rejection": ""}
    values = {"subject": "account-changed", "before": "Ed\x1b[2J\nited", "after": "Sample", "state": "held"}
    by_cursor = {
        cursor: HoldDetails(**hold, changes=[HeldChange(key=key, person_id=f"90{key}", **values)], next=following)
        for cursor, key, following in (("", "1", "1"), ("1", "2", ""))
    }

    async def call(_session, _operation, *, after="", **_):
        return by_cursor[after]

    monkeypatch.setattr(Session, "call", call)
    return by_cursor


@pytest.mark.usefixtures("pages")
def test_every_page_is_printed_without_control_characters() -> None:
    assert run_cli(*SHOW, env=TOKEN).stdout.splitlines()[1:3] == [
        f"  person 90{key}: account-changed: Ed [2J ited -> Sample [{key}]" for key in (1, 2)
    ]


def test_pages_of_different_lists_are_not_shown_under_one_checksum(pages) -> None:
    pages["1"] = pages["1"].model_copy(update={"checksum": "other"})
    result = run_cli(*SHOW, code=2, env=TOKEN)
    assert (result.stdout, "changed while it was being read" in result.stderr) == ("", True)


@pytest.mark.parametrize(
    ("subject", "before", "after", "shown"),
    [
        ("account-changed city", "city: York", "city: Hull", "account-changed: city: York -> Hull"),
        ("account-changed a, b", "a: 1; b: 2", "a: 3; b: 4", "account-changed: a: 1; b: 2 -> a: 3; b: 4"),
        ("account-changed city", "***", "***", "account-changed city: *** -> ***"),
        ("NHS|CSTF|Fire Safety - 2 Years|", "2026-03-01", "", "Fire Safety (2 years): 2026-03-01"),
    ],
)
def test_change_names_its_field_or_competence_once(pages, subject, before, after, shown) -> None:
    pages[""].changes[0] = (
        pages[""].changes[0].model_copy(update={"subject": subject, "before": before, "after": after})
    )
    assert run_cli(*SHOW, env=TOKEN).stdout.splitlines()[1] == f"  person 901: {shown} [1]"
