"""Words a service's refusal for a page. Commands print the same refusal, with advice that only a terminal can follow.

A refusal's first sentence says what is wrong. Advice that names a command, an option or a setting follows it, in a
sentence of its own, in brackets or after ", or".
"""

import re
from typing import Final

from services.console.web.formatting import capitalise_first, format_timestamp
from shared.contracts.attention.task_wording import write_out_days
from shared.network.service_client import INVALID_FIELDS

ASK_FOR_SETTING: Final = "Ask your ESR Bridge administrator to change the trust's settings."

_COMMAND: Final = r"(?:['`]esrbridge |(?<![\w'-])--[a-z])"
_SETTING: Final = re.compile(r"bridge\.yaml|\b(?:[Ss]et|Change) ['`][a-z]")
_COMMAND_ADVICE: Final = re.compile(rf" \([^()]*{_COMMAND}[^()]*\)|, or [^.,]*{_COMMAND}[^.,]*")
_SENTENCE_END: Final = re.compile(r"(?<=\.) (?=[A-Z'])")
_ISO_TIME: Final = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]*\d(?:[+-]\d\d:\d\d|Z)")
_PAGE_WORDS: Final = (
    (re.compile(r"^dead letter \S+(?= (?:is|has|was) )", re.IGNORECASE), "this record"),
    (re.compile(r"dead letter"), "failed record"),
)
_AS_WRITTEN: Final = re.compile(r"""((?<!\w)'[^']*'|"[^"]*"|(?:such as|as in|like|example,?) \S+)""")
"""What the user wrote, or should write."""


def reword_error(text: str) -> str:
    """Return a refusal without commands, options and settings, and with dates and times as pages write them."""
    for pattern, words in _PAGE_WORDS:
        text = pattern.sub(words, text)
    if text.startswith(INVALID_FIELDS):
        text = text.replace("_", " ")
    cause, *advice = _SENTENCE_END.split(_COMMAND_ADVICE.sub("", text))
    sentences = [cause, *filter(None, map(_reword_advice, advice))]
    parts = _AS_WRITTEN.split(" ".join(sentences))
    parts[::2] = map(_write_out_times, parts[::2])
    return capitalise_first("".join(parts))


def _reword_advice(sentence: str) -> str:
    if _SETTING.search(sentence):
        return ASK_FOR_SETTING
    return "" if re.search(_COMMAND, sentence) else sentence


def _write_out_times(text: str) -> str:
    return write_out_days(_ISO_TIME.sub(_write_time, text))


def _write_time(match: re.Match[str]) -> str:
    try:
        return format_timestamp(match[0])
    except ValueError:
        return match[0]
