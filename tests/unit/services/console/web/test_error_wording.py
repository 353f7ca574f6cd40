"""A page words a refusal for someone who has no terminal."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from services.console.web.error_wording import ASK_FOR_SETTING, reword_error
from shared.contracts.feeds.staff_list import NO_SOURCE_MESSAGE
from shared.identity import HOW_TO_CONFIRM

ROOT = Path(__file__).parents[5]
REFUSALS = ("DecisionError", "DeadLetterError", "FileActionError", "PageError", "FormError")
FOR_A_TERMINAL = re.compile(r"esrbridge [a-z]|(?<![\w-])--[a-z]|bridge\.yaml|'[a-z_]+\.[a-z_.]+'")


@pytest.mark.parametrize(
    ("refusal", "expected"),
    [
        (
            "dead letter 9f-1 is on hold until 2026-07-01T09:30+00:00. Remove the hold first",
            "This record is on hold until 1 July 2026, 10:30am. Remove the hold first",
        ),
        ("nothing waits for 2026-08-05. Check the day", "Nothing waits for 5 August 2026. Check the day"),
        ("'2026-08-05' is no month. Write one like 2026-08-01", "'2026-08-05' is no month. Write one like 2026-08-01"),
        ("there is no recall 4. 'esrbridge completions recall list' shows the numbers", "There is no recall 4."),
        ("not erased. Try again later, or use --force to leave that undone", "Not erased. Try again later"),
        (f"If they are one person, {HOW_TO_CONFIRM}", "If they are one person, confirm that you have checked it"),
        (NO_SOURCE_MESSAGE, f"This trust has no staff list. {ASK_FOR_SETTING}"),
        ("the settings decide. Change 'retention' there", f"The settings decide. {ASK_FOR_SETTING}"),
        ("Check these fields: starts_on.", "Check these fields: starts on."),
    ],
)
def test_a_refusal_is_put_in_the_pages_words(refusal: str, expected: str) -> None:
    assert reword_error(refusal) == expected


def list_refusals(source: str) -> Iterator[str]:
    for call in ast.walk(ast.parse(source)):
        if isinstance(call, ast.Call) and ast.unparse(call.func) in REFUSALS:
            for argument in call.args:
                parts = argument.values if isinstance(argument, ast.JoinedStr) else [argument]
                yield "".join(str(part.value) if isinstance(part, ast.Constant) else "1" for part in parts)


def test_no_refusal_reaches_a_page_with_a_command_an_option_or_a_setting() -> None:
    sources = [path.read_text() for folder in ("services", "shared") for path in (ROOT / folder).rglob("*.py")]
    refusing = [source for source in sources if any(f"{name}(" in source for name in REFUSALS)]
    shown = [reword_error(refusal) for source in refusing for refusal in list_refusals(source)]
    assert len(shown) > 100
    assert [text for text in shown if FOR_A_TERMINAL.search(text)] == []
