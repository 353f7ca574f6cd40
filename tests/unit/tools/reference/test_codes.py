"""Every code has a meaning and advice."""

from collections import Counter

from services.console.codes import code_advice
from services.console.web import formatting
from shared.codes import CompletionCode, ConfirmationCode, LmsCode, MessageCode
from shared.contracts.completions.confirmation_codes.descriptions import describe_code
from shared.esr.faults import FileCode, RecordCode

ALL_CODES = [*FileCode, *RecordCode, *LmsCode, *MessageCode, *ConfirmationCode, *CompletionCode]


def test_codes_are_unique() -> None:
    assert [code for code, times in Counter(member.value for member in ALL_CODES).items() if times > 1] == []


def test_every_code_has_a_meaning_and_advice() -> None:
    assert [member for member in ALL_CODES if not (member.meaning and member.advice.endswith("."))] == []


def test_advice_is_found_by_code_and_empty_if_unknown() -> None:
    assert code_advice("F006") == FileCode.F006.advice
    assert code_advice("L103") == LmsCode.L103.advice
    assert code_advice("no such code") == ""


def test_console_explains_every_code() -> None:
    assert [
        member
        for member in ALL_CODES
        if (formatting.code_meaning(member), formatting.code_advice(member)) != (member.meaning, member.advice)
    ] == []


def test_completion_codes_have_advice_and_esr_codes_a_next_step() -> None:
    assert describe_code("O201") == {
        "code": "O201",
        "meaning": CompletionCode.O201.meaning,
        "advice": CompletionCode.O201.advice,
    }
    assert "next" in describe_code("B201")


def test_console_uses_separate_advice_for_outbound_files() -> None:
    assert formatting.explain_completion_code("F005")["advice"] != FileCode.F005.advice
    assert "`" not in formatting.explain_completion_code("F005")["advice"]
    assert formatting.explain_code_field("outbound", "code", "R101").endswith(
        formatting.explain_completion_code("R101")["advice"]
    )
    assert formatting.explain_code_field("console", "code", "R101").endswith(RecordCode.R101.advice)
    assert (
        formatting.explain_code_field("outbound", "content.last_name", "R101")
        == formatting.explain_code_field("outbound", "code", "LEFT")
        == ""
    )
