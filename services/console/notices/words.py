"""The text of notifications. It never includes a person's name or number; the link leads to those."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import astuple, dataclass
from datetime import date
from typing import NamedTuple

from services.console.needs.asking import PAGES
from services.console.notices.recipients import HOSTING
from services.console.notices.rules import Notice
from shared.attention.matters import Cause, Matter
from shared.config import BridgeConfig


@dataclass(frozen=True, slots=True)
class Text:
    """A notification's subject and paragraphs."""

    title: str
    lines: tuple[str, ...]

    @property
    def body(self) -> str:
        """All lines as one text."""
        return "\n\n".join(self.lines)


@dataclass(frozen=True, slots=True)
class FileFigures:
    """Files received in the last 24 hours, and their records."""

    files: int
    complete: int
    records: int
    applied: int
    failed: int


@dataclass(frozen=True, slots=True)
class SentFigures:
    """Completions sent to ESR since yesterday."""

    sent: int
    confirmed: int
    refused: int


class NightFigures(NamedTuple):
    """The night of one trust or of all; None where a service did not respond."""

    files: FileFigures | None = None
    sent: SentFigures | None = None


class MessageWriter:
    """Writes the messages for a trust's channels or, with ``HOSTING`` as the VPD, for the hosting team's."""

    def __init__(self, config: BridgeConfig, vpd: str, acknowledged: Collection[Cause] = ()) -> None:
        self._config = config
        self._acknowledged = acknowledged
        self._vpd = vpd

    def write_test(self) -> Text:
        """Return the message of ``esrbridge notify test``."""
        return Text(
            f"{self._heading}: test", ("This channel receives the bridge's notifications. No action is needed.",)
        )

    def write(self, notice: Notice, day: date, figures: Mapping[str, NightFigures]) -> Text:
        """Return an alert, its resolution or a summary. Only a summary uses ``day`` and ``stats``."""
        if notice.kind == "summary":
            return self._write_summary(notice, day, figures)
        if notice.kind == "over":
            return self._write_ending(notice.matters)
        return Text(f"{self._heading}: needs attention", tuple(map(self._advise, notice.matters)))

    @property
    def _heading(self) -> str:
        return f"ESR Bridge, {'all trusts' if self._vpd == HOSTING else self._name(self._vpd)}"

    def _write_ending(self, matters: Sequence[Matter]) -> Text:
        """Of a resolved issue the bridge sees only that it has gone, not whether somebody acted."""
        resolved = [f"Resolved: {self._describe(m)}" for m in matters if m.cause not in self._acknowledged]
        accepted = [
            f"Acknowledged by an operator, not resolved: {self._describe(matter)}"
            for matter in matters
            if matter.cause in self._acknowledged
        ]
        return Text(f"{self._heading}: {'resolved' if resolved else 'acknowledged'}", (*resolved, *accepted))

    def _write_summary(self, notice: Notice, day: date, figures: Mapping[str, NightFigures]) -> Text:
        vpds = [trust.vpd for trust in self._config.trusts] if self._vpd == HOSTING else [self._vpd]
        nights = [figures.get(vpd, NightFigures()) for vpd in vpds]
        total = _add_figures(nights)
        lines = [self._advise(matter) for matter in notice.matters]
        if notice.unread:
            lines.append(f"{', '.join(notice.unread)} did not respond: more may need attention.")
        quiet = (
            "Nothing needs you so far, but no file has arrived."
            if _has_no_file(total)
            else "All is well. Nothing needs you."
        )
        lines = [*(lines or [quiet]), *_detail_figures(total)]
        if self._vpd == HOSTING:
            for vpd, night in zip(vpds, nights, strict=True):
                issues = sum(matter.vpd == vpd for matter in notice.matters)
                lines.append(
                    f"{self._name(vpd)}: {_state_result(issues, notice.unread, night)}{_outline_figures(night)}."
                )
        result = _state_result(len(notice.matters), notice.unread, total)
        return Text(f"{self._heading}, {day.day} {day:%b %Y}: {result}{_outline_figures(total)}", tuple(lines))

    def _name(self, vpd: str) -> str:
        trust = self._config.last_said_of(vpd)
        if trust is None or not trust.name.strip():
            return f"Trust {vpd}" if vpd.isdecimal() else "Hosting team"
        name = " ".join(trust.name.split())
        return f"{name} ({vpd})" if self._vpd == HOSTING else name

    def _describe(self, matter: Matter) -> str:
        trust = f"{self._name(matter.vpd)}: " if self._vpd == HOSTING else ""
        meaning = matter.what.meaning[:1].upper() + matter.what.meaning[1:]
        detail = "; ".join(filter(None, (f"{matter.number} in all" if matter.number > 1 else "", matter.code)))
        return f"{trust}{meaning}{f' ({detail})' if detail else ''}."

    def _advise(self, matter: Matter) -> str:
        line, url = f"{self._describe(matter)} {matter.what.advice}", self._config.console.address
        if not url:
            return line
        if self._config.trust(matter.vpd) is None:
            return f"{line} {url}/"
        return f"{line} {url}/trusts/{matter.vpd}/{PAGES.get(matter.what, 'tonight')}"


def _state_result(issues: int, unavailable: Sequence[str], night: NightFigures) -> str:
    if issues:
        return f"{_count(issues, 'issue')} {'needs' if issues == 1 else 'need'} attention"
    return "status unknown" if unavailable else "no file has arrived" if _has_no_file(night) else "all is well"


def _has_no_file(night: NightFigures) -> bool:
    return night.files is not None and not night.files.files


def _add_figures(nights: Sequence[NightFigures]) -> NightFigures:
    """A total is left out if any trust's part is missing: a partial sum would pass for the whole."""
    files = [astuple(night.files) for night in nights if night.files]
    sent = [astuple(night.sent) for night in nights if night.sent]
    return NightFigures(
        FileFigures(*map(sum, zip(*files, strict=True))) if 0 < len(files) == len(nights) else None,
        SentFigures(*map(sum, zip(*sent, strict=True))) if 0 < len(sent) == len(nights) else None,
    )


def _outline_figures(night: NightFigures) -> str:
    parts = [_count(night.files.files, "file"), _count(night.files.records, "record")] if night.files else []
    parts += [f"{_count(night.sent.sent, 'completion')} sent"] if night.sent else []
    return f" ({', '.join(parts)})" if parts else ""


def _detail_figures(night: NightFigures) -> list[str]:
    files, sent = night
    return [
        f"Files in the last 24 hours: {files.files:,} received, {files.complete:,} complete. "
        f"Records: {files.records:,}, of which {files.applied:,} applied and {files.failed:,} failed."
        if files
        else "The figures of files are not available.",
        f"Completions since yesterday: {sent.sent:,} sent to ESR, {sent.confirmed:,} confirmed, "
        f"{sent.refused:,} refused."
        if sent
        else "The figures of completions are not available.",
    ]


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
