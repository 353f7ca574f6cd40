"""Reduces ESR's texts to patterns, so that those which differ only in numbers, dates or names are equal. No I/O.

The service knows nobody's name, so any word with a capital is taken for one unless it is common in error messages.
That can miss a name, so a pattern is never shown.
"""

import re
from typing import Final

_VARIABLE: Final = "\N{HORIZONTAL ELLIPSIS}"
_WORD: Final = re.compile(r"[\w.+'-]+@[\w.-]+\w|\w+(?:['\N{RIGHT SINGLE QUOTATION MARK}/-]\w+)*")
_NAME_PARTICLES: Final = "al|bin|da|de|del|den|der|di|du|el|la|le|van|von"
_VARIABLE_RUN: Final = re.compile(rf"(?:\b(?:{_NAME_PARTICLES}) )*{_VARIABLE}(?:(?:\W|{_NAME_PARTICLES})*{_VARIABLE})?")
_COMMON_WORD: Final = re.compile(
    "(?:achieved|active|after|allowed|already|and|applicant|are|assignment|at|be|before|birth|blank|by|cannot|"
    "certification|closed|code|competence|competency|could|course|current|date|deleted?|does|duplicate|earlier|"
    "effective|element|employee|employment|end|ended|error|esr|exist|expired|expiry|failed|file|for|format|found|from|"
    "future|has|header|held|hire|id|in|inactive|incorrect|invalid|is|later|leaver|left|level|loaded|locked|mandatory|"
    "match|method|mismatch|missing|multiple|must|name|newer|no|not|number|of|on|or|organisation|overlap|period|person|"
    "position|proficiency|record|reference|rejected|required|sequence|source|start|status|surname|suspended|terminated|"
    "termination|than|the|this|to|too|trailer|type|unable|unknown|updated?|valid|value|warning|was|with|wrong)s?",
    re.IGNORECASE,
)


def find_pattern(text: str) -> str:
    """Return a text with an ellipsis in place of each run of numbers, dates and names."""
    masked = _WORD.sub(lambda match: _mask_word(match[0]), " ".join(text.split()))
    return _VARIABLE_RUN.sub(_VARIABLE, masked)


def _mask_word(word: str) -> str:
    if "@" in word or any(map(str.isdigit, word)):
        return _VARIABLE
    is_column_name = "_" in word
    return word if word.islower() or is_column_name or _COMMON_WORD.fullmatch(word) else _VARIABLE
