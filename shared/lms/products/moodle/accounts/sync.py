"""Synchronises a Moodle site's accounts with the desired state, updating or creating each."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from shared.lms.products.moodle.accounts.create import MoodleMaker
from shared.lms.products.moodle.accounts.guard import Unsettled
from shared.lms.products.moodle.accounts.rows import Row
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import APPLIED, Answers, MoodleChanger, Wanted, rejected, unknown
from shared.lms.products.moodle.write_calls import NOT_TRIED, MoodleWriter


class MoodleKeeper:
    """Synchronises one site's accounts. Each idnumber appears once per batch, and callers hold its locks."""

    def __init__(self, search: MoodleSearch, writer: MoodleWriter, unsettled: Unsettled) -> None:
        self._changer = MoodleChanger(search, writer, unsettled)
        self._maker = MoodleMaker(search, writer, self._changer, unsettled)

    async def ensure(self, wanted: Wanted) -> Answers:
        """Create missing accounts and update the others."""
        answers, rows = await self._changer.find(wanted)
        absent = [wanted[key] for key in wanted if key not in answers and key not in rows]
        created = await self._maker.create(absent)
        answers |= {key: answer for key, answer in created.items() if answer is not None}
        if any(answer is not None and answer.status == "unknown" for answer in created.values()):
            return answers | {key: unknown(NOT_TRIED) for key in wanted if key not in answers}
        if created:
            # Read back and compare the new accounts, including any that another call of ours created meanwhile.
            again, found = await self._changer.find([key for key in created if key not in answers])
            answers |= again
            rows |= found
            answers |= {key: unknown() for key in created if key not in answers and key not in found}
        return answers | await self._bring(wanted, {key: row for key, row in rows.items() if key not in answers})

    async def update(self, wanted: Wanted) -> Answers:
        """Update existing accounts."""
        answers, rows = await self._changer.find(wanted)
        answers |= {key: rejected("unknown-account") for key in wanted if key not in answers and key not in rows}
        return answers | await self._bring(wanted, {key: row for key, row in rows.items() if key not in answers})

    async def suspend(self, idnumbers: Sequence[str], *, suspended: bool) -> Answers:
        """Suspend or reactivate accounts by idnumber."""
        answers, rows = await self._changer.find(idnumbers)
        answers |= {key: rejected("unknown-account") for key in idnumbers if key not in answers and key not in rows}
        todo = {key: row for key, row in rows.items() if key not in answers}
        return answers | _known(await self._changer.flag(todo, suspended=suspended), rows)

    async def _bring(self, wanted: Wanted, rows: Mapping[str, Row]) -> Answers:
        """Write the differences. Suspended accounts stay suspended."""
        answers = _known(await self._changer.bring(wanted, rows), rows)
        to_suspend = {
            key: row
            for key, row in rows.items()
            if answers[key] == APPLIED and wanted[key].suspended and not row.suspended
        }
        if any(answer.status == "unknown" for answer in answers.values()):
            # The site may be unavailable, so the remaining work is reported as not tried.
            return answers | {key: unknown(NOT_TRIED) for key in to_suspend}
        return answers | _known(await self._changer.flag(to_suspend, suspended=True), rows)


def _known(answers: Answers, rows: Mapping[str, Row]) -> Answers:
    """Add each account's LMS id. Even if rejected, the account exists and must be suspended eventually."""
    return {key: replace(answer, there=True, lms_id=str(rows[key].id)) for key, answer in answers.items()}
