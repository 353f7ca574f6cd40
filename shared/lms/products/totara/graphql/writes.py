"""Creates and updates accounts through Totara's API.

An account with an unknown outcome is looked up before it is retried.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from shared.lms.products.totara.client import Document, TotaraClient
from shared.lms.products.totara.graphql.accounts import (
    APPLIED,
    DATE_NOT_KEPT,
    NOT_KEPT,
    build_create,
    build_edit,
    build_update,
    extract_user,
    failure_result,
    has_values,
    verify_account,
)
from shared.lms.products.totara.graphql.dates import DateCorrector
from shared.lms.products.totara.graphql.index import AccountCache
from shared.lms.products.totara.graphql.plugin_index import PluginAccountCache
from shared.lms.products.totara.responses import NOT_FOUND, PASSWORD_PROTECTED, Reply
from shared.lms.products.totara.rules import normalise_account, validate_account
from shared.lms.writer_port import Account, Candidate, OperationResult, ProfileField

MAX_ATTEMPTS: Final = 3
"""Attempts per account in one call.

A retry follows if it unexpectedly exists or is missing, if a date shifted, or if its password cannot be replaced.
"""

NO_ACCOUNT: Final = OperationResult("rejected", "unknown-account")

_EXISTS: Final = ("username-taken", "idnumber-taken", "email-taken")

AccountsByIndex = dict[int, Account]
ResultsByIndex = dict[int, OperationResult]


class AccountWriter:
    """Writes accounts to one site. ``index`` caches the site's accounts."""

    def __init__(self, call: TotaraClient, index: AccountCache | PluginAccountCache) -> None:
        self._call = call
        self._index = index
        self._dates = DateCorrector()
        self._unknown_outcomes: set[str] = set()

    async def put(self, accounts: Sequence[Account], *, create: bool) -> list[OperationResult]:
        """Update accounts, and create the missing ones if ``create`` is set."""
        results: ResultsByIndex = {}
        desired = _filter_valid(accounts, results, is_update=not create)
        await self._prefetch(
            [account.idnumber for account in desired.values()], [item.email for item in desired.values() if item.email]
        )
        for _ in range(MAX_ATTEMPTS):
            if not desired:
                break
            desired = await self._attempt(desired, results, create=create)
        return [results[index] for index in range(len(accounts))]

    async def set_suspended(self, idnumbers: Sequence[str], *, suspended: bool) -> list[OperationResult]:
        """Suspend or reactivate accounts."""
        await self._prefetch(idnumbers)
        results: ResultsByIndex = {}
        documents: dict[int, Document] = {}
        for index, idnumber in enumerate(idnumbers):
            current = self._index.get(idnumber)
            if current is None:
                results[index] = NO_ACCOUNT
            else:
                documents[index] = build_edit(current, {"suspended": suspended})
        replies = await self._call.mutate(list(documents.values()))
        for index, reply in zip(documents, replies, strict=True):
            result = self._verify_reply(reply, {"suspended": suspended})
            if reply.code == NOT_FOUND:  # the cache was stale; it is refreshed before the next attempt
                result = OperationResult("unknown", NOT_FOUND)
            results[index] = self._track_unknown(idnumbers[index], result)
        return [results[index] for index in range(len(idnumbers))]

    async def set_idnumber(self, lms_id: str, idnumber: str) -> OperationResult:
        """Set an account's idnumber."""
        (reply,) = await self._call.mutate([build_edit(Candidate(lms_id, "", ""), {"idnumber": idnumber})])
        if reply.code == NOT_FOUND:
            return NO_ACCOUNT
        return self._verify_reply(reply, {"idnumber": idnumber})

    async def _attempt(self, desired: AccountsByIndex, results: ResultsByIndex, *, create: bool) -> AccountsByIndex:
        """Send each account once. Return those to retry because our cached state was wrong."""
        documents: dict[int, Document] = {}
        cached = {index: self._index.get(account.idnumber) for index, account in desired.items()}
        for index, account in desired.items():
            current = cached[index]
            if current is None and (not create or account.own_idnumber is not None):
                results[index] = NO_ACCOUNT  # a lost link must not cause a second account
            elif account.email and self._index.is_email_taken(account.email, account.idnumber):
                results[index] = OperationResult(
                    "rejected", "email-taken"
                )  # the API itself compares e-mail addresses case-sensitively
            else:
                documents[index] = (
                    build_update(account, current, self._dates) if current else build_create(account, self._dates)
                )
        replies = await self._call.mutate(list(documents.values()))
        retries: AccountsByIndex = {}
        for index, reply in zip(documents, replies, strict=True):
            results[index] = self._account_result(desired[index], reply)
            if results[index] == DATE_NOT_KEPT:
                retries[index] = desired[index]
            if reply.code == PASSWORD_PROTECTED:  # Totara refused the whole update, so the wrong address is still there
                retries[index] = replace(desired[index], revokes_password=False)
            if reply.code in _EXISTS or reply.code == NOT_FOUND:
                before = cached[index]
                after = await self._index.refresh_account(desired[index].idnumber)
                if (before and before.lms_id) != (after and after.lms_id):
                    retries[index] = desired[index]
        shifted = [desired[index] for index in retries if results[index] == DATE_NOT_KEPT]
        for day in {
            profile_field.value
            for account in shifted
            for profile_field in account.known_fields
            if self._is_date_shifted(account, profile_field)
        }:
            self._dates.record_mismatch(day)
        return retries

    def _is_date_shifted(self, account: Account, field: ProfileField) -> bool:
        current = self._index.get(account.idnumber)
        return field.kind == "date" and current is not None and current.fields.get(field.name, "") != field.value

    async def _prefetch(self, idnumbers: Sequence[str], emails: Sequence[str] = ()) -> None:
        await self._index.prefetch(idnumbers, emails, doubtful=self._unknown_outcomes)
        self._unknown_outcomes.difference_update(idnumbers)

    def _account_result(self, account: Account, reply: Reply) -> OperationResult:
        user = extract_user(reply.data)
        if user is None:
            result = failure_result(reply) if reply.data is None else OperationResult("unknown", "fields-missing")
            if result.status == "rejected" and self._index.get(account.idnumber):
                result = replace(result, account_exists=True)
        else:
            stored = self._index.cache_user(user)
            result = replace(verify_account(account, user, stored), lms_id=stored.lms_id)
        if reply.code == NOT_FOUND:
            result = NO_ACCOUNT
        return self._track_unknown(account.idnumber, result)

    def _verify_reply(self, reply: Reply, sent: Mapping[str, object]) -> OperationResult:
        user = extract_user(reply.data)
        if user is None:
            return failure_result(reply) if reply.data is None else OperationResult("unknown", "fields-missing")
        self._index.cache_user(user)
        return APPLIED if has_values(user, sent) else NOT_KEPT

    def _track_unknown(self, idnumber: str, result: OperationResult) -> OperationResult:
        if result.status == "unknown":
            self._unknown_outcomes.add(idnumber)
        return result


def _filter_valid(accounts: Sequence[Account], results: ResultsByIndex, *, is_update: bool) -> AccountsByIndex:
    """Return the valid accounts by index, and record rejections for the others."""
    desired: AccountsByIndex = {}
    emails: dict[str, str] = {}
    for index, account in enumerate(map(normalise_account, accounts)):
        error = validate_account(account, is_update=is_update)
        if (
            not error
            and account.email
            and emails.setdefault(account.email.lower(), account.idnumber) != account.idnumber
        ):
            error = "email-taken"
        if error:
            results[index] = OperationResult("rejected", error)
        else:
            desired[index] = account
    return desired
