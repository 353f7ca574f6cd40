"""Creates and updates accounts through Totara's API.

An account with an unknown outcome is looked up before it is retried.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

from shared.lms.products.totara.client import Document, TotaraCall
from shared.lms.products.totara.graphql.accounts import (
    ANOTHER_DAY,
    APPLIED,
    NOT_KEPT,
    answer_of,
    change,
    creation,
    edit,
    kept,
    user_of,
)
from shared.lms.products.totara.graphql.dates import SiteDates
from shared.lms.products.totara.graphql.index import Index
from shared.lms.products.totara.graphql.plugin_index import ExactIndex
from shared.lms.products.totara.responses import NOT_FOUND, Reply
from shared.lms.products.totara.rules import account_fault, tidy_account
from shared.lms.writer_port import Account, Answer, Candidate, ProfileField

ROUNDS: Final = 3
"""Attempts per account in one call. A retry follows if it unexpectedly exists, is missing, or a date shifted."""

NO_ACCOUNT: Final = Answer("rejected", "unknown-account")

_EXISTS: Final = ("username-taken", "idnumber-taken", "email-taken")

Wanted = dict[int, Account]
Answers = dict[int, Answer]


class AccountWrites:
    """Writes accounts to one site. ``index`` caches the site's accounts."""

    def __init__(self, call: TotaraCall, index: Index | ExactIndex) -> None:
        self._call = call
        self._index = index
        self._dates = SiteDates()
        self._doubtful: set[str] = set()

    async def put(self, accounts: Sequence[Account], *, create: bool) -> list[Answer]:
        """Update accounts, and create the missing ones if ``create`` is set."""
        answers: Answers = {}
        wanted = _sound(accounts, answers)
        await self._know([one.idnumber for one in wanted.values()], [one.email for one in wanted.values()])
        for _ in range(ROUNDS):
            if not wanted:
                break
            wanted = await self._round(wanted, answers, create=create)
        return [answers[place] for place in range(len(accounts))]

    async def set_suspended(self, idnumbers: Sequence[str], *, suspended: bool) -> list[Answer]:
        """Suspend or reactivate accounts."""
        await self._know(idnumbers)
        answers: Answers = {}
        documents: dict[int, Document] = {}
        for place, idnumber in enumerate(idnumbers):
            held = self._index.get(idnumber)
            if held is None:
                answers[place] = NO_ACCOUNT
            else:
                documents[place] = edit(held, {"suspended": suspended})
        replies = await self._call.mutate(list(documents.values()))
        for place, reply in zip(documents, replies, strict=True):
            answer = self._noted(reply, lambda shown: shown.suspended == suspended)
            if reply.code == NOT_FOUND:  # the cache was stale; it is refreshed before the next attempt
                answer = Answer("unknown", NOT_FOUND)
            answers[place] = self._remembered(idnumbers[place], answer)
        return [answers[place] for place in range(len(idnumbers))]

    async def set_idnumber(self, lms_id: str, idnumber: str) -> Answer:
        """Give an account an idnumber."""
        (reply,) = await self._call.mutate([edit(Candidate(lms_id, "", ""), {"idnumber": idnumber})])
        if reply.code == NOT_FOUND:
            return NO_ACCOUNT
        return self._noted(reply, lambda shown: shown.idnumber == idnumber)

    async def _round(self, wanted: Wanted, answers: Answers, *, create: bool) -> Wanted:
        """Send each account once. Return those to retry because our cached state was wrong."""
        documents: dict[int, Document] = {}
        for place, account in wanted.items():
            held = self._index.get(account.idnumber)
            if held is None and not create:
                answers[place] = NO_ACCOUNT
            elif self._index.email_held(account.email, account.idnumber):
                answers[place] = Answer("rejected", "email-taken")  # to the API, another case is another address
            else:
                documents[place] = change(account, held, self._dates) if held else creation(account, self._dates)
        replies = await self._call.mutate(list(documents.values()))
        again: Wanted = {}
        for place, reply in zip(documents, replies, strict=True):
            answers[place] = self._answer(wanted[place], reply)
            if answers[place] == ANOTHER_DAY:
                again[place] = wanted[place]
            if reply.code in _EXISTS or reply.code == NOT_FOUND:
                before = self._index.get(wanted[place].idnumber)
                now = await self._index.look(wanted[place].idnumber)
                if (before is None) != (now is None):
                    again[place] = wanted[place]
        wrong = [wanted[place] for place in again if answers[place] == ANOTHER_DAY]
        for day in {one.value for account in wrong for one in account.fields if self._came_out_wrong(account, one)}:
            self._dates.learn(day)
        return again

    def _came_out_wrong(self, account: Account, field: ProfileField) -> bool:
        held = self._index.get(account.idnumber)
        return field.kind == "date" and held is not None and held.fields.get(field.name, "") != field.value

    async def _know(self, idnumbers: Sequence[str], emails: Sequence[str] = ()) -> None:
        await self._index.know(idnumbers, emails, doubtful=self._doubtful)
        self._doubtful.difference_update(idnumbers)

    def _answer(self, account: Account, reply: Reply) -> Answer:
        user = user_of(reply.data)
        if user is None:
            answer = answer_of(reply) if reply.data is None else Answer("unknown", "fields-missing")
            if answer.status == "rejected" and self._index.get(account.idnumber):
                answer = replace(answer, there=True)
        else:
            answer = kept(account, user, self._index.note(user))
        if reply.code == NOT_FOUND:
            answer = NO_ACCOUNT
        return self._remembered(account.idnumber, answer)

    def _noted(self, reply: Reply, seen: Callable[[Candidate], bool]) -> Answer:
        user = user_of(reply.data)
        if user is None:
            return answer_of(reply) if reply.data is None else Answer("unknown", "fields-missing")
        return APPLIED if seen(self._index.note(user)) else NOT_KEPT

    def _remembered(self, idnumber: str, answer: Answer) -> Answer:
        if answer.status == "unknown":
            self._doubtful.add(idnumber)
        return answer


def _sound(accounts: Sequence[Account], answers: Answers) -> Wanted:
    """Return the valid accounts by index, and record rejections for the others."""
    wanted: Wanted = {}
    emails: dict[str, str] = {}
    for place, account in enumerate(map(tidy_account, accounts)):
        fault = account_fault(account)
        if not fault and emails.setdefault(account.email.lower(), account.idnumber) != account.idnumber:
            fault = "email-taken"
        if fault:
            answers[place] = Answer("rejected", fault)
        else:
            wanted[place] = account
    return wanted
