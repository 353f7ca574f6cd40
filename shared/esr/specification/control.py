"""A profile's rules for file exchange: counts, order, windows and confirmations.

The reader and writer use ``trailer_count`` and ``interface_versions``; the rest is for the code that orders and
confirms files. Unsupported values are rejected on load, so every setting has an effect.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, cast, get_args

from shared.errors import ConfigurationError
from shared.esr.abilities import AnswerDetail
from shared.esr.specification.layout import Kind
from shared.esr.specification.yaml_source import Section

TrailerCount = Literal["data_records", "all_lines", "all_but_trailer", "ignore"]
Gap = Literal["hold", "accept"]
WindowCheck = Literal["previous_run_equals_last_current_run", "none"]
OnBreak = Literal["hold_and_offer_full", "hold_and_request_full"]
ConfirmDetail = AnswerDetail

#: These settings are informational: each has only one supported value.
_SINGLE_VALUE_SETTINGS = {"structural_error": "quarantine_whole_file", "record_error": "reject_record_continue"}
_SETTINGS = (*_SINGLE_VALUE_SETTINGS, "interface_versions", "trailer_count", "sequence", "window", "confirm_detail")


@dataclass(frozen=True, slots=True)
class Sequence:
    """Sequence number rules for a counter's files.

    ``start``: the first file's number. ``gap``: whether a file waits for missing earlier ones. ``reset_on_full``: a
    full file may restart the count, at or below the last number.
    """

    start: int
    gap: Gap
    reset_on_full: bool


@dataclass(frozen=True, slots=True)
class Window:
    """Rules for the time window that a changes file covers.

    ``check`` controls whether the window must start where the previous file's ended. If it does not, the file is held,
    and ``on_break`` controls whether a full file is requested automatically or the request is offered to an operator.
    """

    check: WindowCheck
    on_break: OnBreak


@dataclass(frozen=True, slots=True)
class Control:
    """The ``control`` section of a profile.

    ``trailer_count``: whether the trailer counts data records, counts all lines including header and trailer, or is not
    checked. ``confirm_detail``: which records each confirming kind lists: exceptions only, all or none.
    """

    interface_versions: tuple[str, ...]
    trailer_count: TrailerCount
    sequence: Sequence
    window: Window
    confirm_detail: Mapping[str, ConfirmDetail]


def read_control(section: Section, kinds: Mapping[str, Kind]) -> Control:
    """Read the ``control`` section. Raises ConfigurationError if it is invalid or unsupported."""
    section.only(_SETTINGS)
    for setting, supported in _SINGLE_VALUE_SETTINGS.items():
        section.one_of(setting, (supported,))
    versions = section.texts("interface_versions")
    if not versions:
        raise ConfigurationError(f"{section.place}: interface_versions must list at least one version.")
    return Control(
        interface_versions=versions,
        trailer_count=cast("TrailerCount", section.one_of("trailer_count", get_args(TrailerCount))),
        sequence=_read_sequence(section.section("sequence")),
        window=_read_window(section.section("window")),
        confirm_detail=_read_confirm_detail(section.section("confirm_detail"), kinds),
    )


def _read_sequence(section: Section) -> Sequence:
    section.only(("start", "gap", "duplicate", "reset_on_full"))
    section.one_of("duplicate", ("ignore_with_warning",))
    return Sequence(
        start=section.number("start", 0, 99_999_999),
        gap=cast("Gap", section.one_of("gap", get_args(Gap))),
        reset_on_full=section.flag("reset_on_full", default=False),
    )


def _read_window(section: Section) -> Window:
    section.only(("check", "on_break"))
    return Window(
        check=cast("WindowCheck", section.one_of("check", get_args(WindowCheck))),
        on_break=cast("OnBreak", section.one_of("on_break", get_args(OnBreak))),
    )


def _read_confirm_detail(section: Section, kinds: Mapping[str, Kind]) -> dict[str, ConfirmDetail]:
    confirming = {code for code, kind in kinds.items() if kind.mode == "confirm"}
    if not set(section) <= confirming:
        expected = ", ".join(sorted(confirming)) or "none, because no file kind is a confirmation"
        raise ConfigurationError(f"{section.place} must list the confirmation file kinds: {expected}.")
    return {
        code: cast("ConfirmDetail", section.one_of(code, get_args(ConfirmDetail), "every_record"))
        for code in kinds
        if code in confirming
    }
