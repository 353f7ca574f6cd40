"""The text of notifications. It never includes a person's name or number; the link leads to those."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import NamedTuple

from services.console.night_figures import SENT_PERIOD, FileStats, select_last_sent
from services.console.notifications.recipients import HOSTING
from services.console.notifications.rules import Notification
from shared.common.clock import format_day
from shared.common.counts import format_count
from shared.config import BridgeConfig
from shared.contracts.attention.issues import Issue, IssueCause
from shared.contracts.attention.outcomes import OutcomeFigures
from shared.contracts.attention.task_wording import describe_totals
from shared.contracts.attention.tasks import TaskTotals
from shared.contracts.completions.confirmations import NightTotals


@dataclass(frozen=True, slots=True)
class NotificationText:
    """A notification's subject and paragraphs."""

    title: str
    lines: tuple[str, ...]

    @property
    def body(self) -> str:
        """The paragraphs joined into a single string."""
        return "\n\n".join(self.lines)


class NightStats(NamedTuple):
    """Nightly statistics for one trust or all trusts. A field is None if its service did not respond."""

    files: FileStats | None = None
    sent: Sequence[NightTotals] | None = None
    """The last day on which completions were sent, with an entry for each trust that sent some."""
    tasks: TaskTotals | None = None
    """None in the total of all trusts."""
    outcomes: Sequence[OutcomeFigures] = ()
    repairs: str = ""
    """What the last check of the LMS repaired."""


def name_trust(config: BridgeConfig, vpd: str, *, with_vpd: bool = False) -> str:
    """Return a trust's name on one line."""
    trust = config.last_said_of(vpd)
    if trust is None or not trust.name.strip():
        return f"Trust {vpd}" if vpd.isdecimal() else "Hosting team"
    name = " ".join(trust.name.split())
    return f"{name} ({vpd})" if with_vpd else name


class MessageWriter:
    """Writes the messages for a trust's channels or, with ``HOSTING`` as the VPD, for the hosting team's."""

    def __init__(self, config: BridgeConfig, vpd: str, acknowledged: Collection[IssueCause] = ()) -> None:
        self._config = config
        self._acknowledged = acknowledged
        self._vpd = vpd

    def write_test(self) -> NotificationText:
        """Compose the message sent by ``esrbridge admin notify test``."""
        return NotificationText(
            f"{self._heading}: test", ("This is a test notification from ESR Bridge. You do not need to do anything.",)
        )

    def write(self, notification: Notification, day: date, stats: Mapping[str, NightStats]) -> NotificationText:
        """Compose any kind of notification. ``day`` and ``stats`` are used only for summaries."""
        if notification.kind == "summary":
            return self._write_summary(notification, day, stats)
        if notification.month is not None:
            return self._write_board_pack(*notification.month)
        if notification.kind == "over":
            return self._write_ending(notification.issues)
        return NotificationText(f"{self._heading}: needs attention", tuple(map(self._advise, notification.issues)))

    @property
    def _heading(self) -> str:
        if self._vpd == HOSTING:
            return "ESR Bridge, all trusts"
        return f"ESR Bridge, {self._name(self._vpd)}"

    def _write_board_pack(self, vpd: str, day: date) -> NotificationText:
        url = self._config.console.address
        where = f"{url}/trusts/{vpd}/compliance/pack?day={day}" if url else "Open Compliance in the console."
        line = f"{self._name(vpd)}: the compliance figures for {day:%B %Y} are stored, and will not change. {where}"
        return NotificationText(f"{self._heading}: the board pack for {day:%B %Y} is ready", (line,))

    def _write_ending(self, issues: Sequence[Issue]) -> NotificationText:
        """Write the notification for ended issues. A resolved issue is known to be gone, but not why."""
        resolved = [f"Resolved: {self._describe(m)}" for m in issues if m.cause not in self._acknowledged]
        accepted = [
            f"Acknowledged by an operator, not resolved: {self._describe(issue)}"
            for issue in issues
            if issue.cause in self._acknowledged
        ]
        return NotificationText(
            f"{self._heading}: {'resolved' if resolved else 'acknowledged'}", (*resolved, *accepted)
        )

    def _write_summary(
        self, notification: Notification, day: date, stats: Mapping[str, NightStats]
    ) -> NotificationText:
        vpds = [trust.vpd for trust in self._config.trusts] if self._vpd == HOSTING else [self._vpd]
        nights = [stats.get(vpd, NightStats()) for vpd in vpds]
        total = _add_stats(nights) if self._vpd == HOSTING else nights[0]
        lines = [self._advise(issue) for issue in notification.issues]
        if notification.unread:
            lines.append(f"{', '.join(notification.unread)} did not respond, so there may be other issues.")
        if not lines:
            lines.append("There are no incidents.")
        activity = [_describe_files(total.files), _describe_sent(total.sent)]
        outcomes = _list_findings(total)
        if total.outcomes and self._config.console.address:
            outcomes.append(f"See who misses out: {self._config.console.address}/trusts/{self._vpd}/outcomes")
        if total.tasks:
            lines = [*outcomes, *activity, *lines, self._describe_tasks(self._vpd, total.tasks)]
        else:
            lines = [*outcomes, *lines, *activity]
        if self._vpd == HOSTING:
            for vpd, night in zip(vpds, nights, strict=True):
                issue_count = sum(issue.vpd == vpd for issue in notification.issues)
                state = _state_result(issue_count, notification.unread, night)
                sentences = [f"{self._name(vpd)}: {state}{_outline_stats(night)}.", *_list_findings(night)]
                if night.tasks:
                    sentences.append(describe_totals(night.tasks.to_json()))
                lines.append(" ".join(sentences))
        result = _state_result(len(notification.issues), notification.unread, total) + _warn_unverified(nights)
        return NotificationText(
            f"{self._heading}, {day.day} {day:%b %Y}: {result}{_outline_stats(total)}", tuple(lines)
        )

    def _describe_tasks(self, vpd: str, totals: TaskTotals) -> str:
        sentence = describe_totals(totals.to_json())
        url = self._config.console.address
        return f"{sentence} {url}/trusts/{vpd}/tasks" if url and totals.open else sentence

    def _name(self, vpd: str) -> str:
        return name_trust(self._config, vpd, with_vpd=self._vpd == HOSTING)

    def _describe(self, issue: Issue) -> str:
        text = issue.what.meaning[:1].upper() + issue.what.meaning[1:]
        if self._vpd == HOSTING:
            text = f"{self._name(issue.vpd)}: {text}"
        details = []
        if issue.number > 1:
            details.append(f"{issue.number} affected")
        if issue.code:
            details.append(issue.code)
        if details:
            text += f" ({'; '.join(details)})"
        return f"{text}."

    def _advise(self, issue: Issue) -> str:
        line = f"{self._describe(issue)} {issue.what.get_advice(issue.code)}"
        url = self._config.console.address
        if not url:
            return line
        if self._config.trust(issue.vpd) is None:
            return f"{line} {url}/"
        return f"{line} {url}/trusts/{issue.vpd}/{issue.what.page or 'tonight'}"


def _state_result(issues: int, unavailable: Sequence[str], night: NightStats) -> str:
    if issues and night.tasks:
        return format_count(issues, "incident")
    if issues:
        return format_count(issues, "issue needs attention", "issues need attention")
    if unavailable:
        return "status unknown"
    if night.tasks:
        return "no incidents"
    if _has_no_file(night):
        return "no files received"
    return "no issues"


def _has_no_file(night: NightStats) -> bool:
    return night.files is not None and not night.files.files


def _add_stats(nights: Sequence[NightStats]) -> NightStats:
    """Sum the statistics, omitting any total with missing data because a partial sum would be misleading."""
    files = [night.files for night in nights if night.files]
    total_files = total_sent = None
    if 0 < len(files) == len(nights):
        total_files = FileStats(
            files=sum(stats.files for stats in files),
            complete=sum(stats.complete for stats in files),
            records=sum(stats.records for stats in files),
            by_result=sum((Counter(stats.by_result) for stats in files), Counter()),
        )
    if nights and all(night.sent is not None for night in nights):
        total_sent = select_last_sent([totals for night in nights for totals in night.sent or ()])
    return NightStats(files=total_files, sent=total_sent)


def _warn_unverified(nights: Sequence[NightStats]) -> str:
    """Return words for the subject, where "no incidents" alone would read as all clear."""
    number = sum(not outcome.verified for night in nights for outcome in night.outcomes)
    return f", {format_count(number, 'outcome')} not verified" if number else ""


def _list_findings(night: NightStats) -> list[str]:
    """Return a sentence for each outcome, and one for any repairs."""
    sentences = [f"{outcome.text}." for outcome in night.outcomes]
    return [*sentences, night.repairs] if night.repairs else sentences


def _outline_stats(night: NightStats) -> str:
    parts = []
    if night.files:
        parts += [format_count(night.files.files, "file"), format_count(night.files.records, "record")]
    if night.sent:
        day = night.sent[0].day
        number = sum(totals.sent for totals in night.sent)
        parts.append(f"{format_count(number, 'completion')} sent on {day.day} {day:%b}")
    elif night.sent is not None:
        parts.append("0 completions sent")
    return f" ({', '.join(parts)})" if parts else ""


def _describe_files(files: FileStats | None) -> str:
    if files is None:
        return "File statistics are not available."
    applied = files.by_result.get("applied", 0)
    failed = files.by_result.get("dead_lettered", 0)
    return (
        f"Files in the last 24 hours: {files.files:,} received, {files.complete:,} complete. "
        f"Records: {files.records:,}, of which {applied:,} applied and {failed:,} failed."
    )


def _describe_sent(nights: Sequence[NightTotals] | None) -> str:
    if nights is None:
        return "Completion statistics are not available."
    if not nights:
        return f"No completions have been sent to ESR in the last {SENT_PERIOD.days} days."
    sent = sum(night.sent for night in nights)
    confirmed = sum(night.confirmed for night in nights)
    refused = sum(night.refused for night in nights)
    return (
        f"Completions on {format_day(nights[0].day)}: {sent:,} sent to ESR, {confirmed:,} confirmed, "
        f"{refused:,} rejected."
    )
