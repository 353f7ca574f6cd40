"""One sync pass over a trust's accounts: each out-of-date account takes its next step."""

import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby
from typing import Final

from services.outbound.accounts import due, guard
from services.outbound.accounts.directory import Directory
from services.outbound.accounts.due import AccountRow, Noted
from services.outbound.accounts.linking import GONE, NO_CAUSE, TAKEN, Linking
from services.outbound.accounts.substitutes import substitute_refused_values
from services.outbound.domain import Step, next_step
from services.outbound.learning import due as due_learning
from services.outbound.lms import refused
from services.outbound.wanted import as_owned, looked_up, wanted_account
from shared import events
from shared.config import TrustConfig
from shared.db.unit import Unit, Work
from shared.lms.writer_port import Account, Accounts, Answer
from shared.tracing.tracer import TRACER

Taken = tuple[AccountRow, Step]

_EVENTS: Final = {"suspend": events.AccountSuspended, "reactivate": events.AccountReactivated}


class AccountsRound:
    """Brings one trust's accounts to the desired state."""

    def __init__(self, work: Work, trust: TrustConfig, accounts: Accounts, directory: Directory | None) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._directory = directory
        self._linking = Linking(work, trust, accounts)
        self._followers = refused.Followers(trust.vpd, "accounts", accounts)
        self.held_on: date | None = None
        """The day on which the guard held suspensions, as of the last check."""

    async def run(self) -> int:
        """Process one batch. Return the amount done, or zero if nothing is pending."""
        returned = await self._linking.give_back()
        day, now = self._work.clock.today(), self._work.clock.now()
        vpd = self._trust.vpd
        async with self._work.engine.connect() as connection:
            # Count and select from one snapshot, so that a file completing in between cannot bypass the guard.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            suspensions = await guard.count(connection, vpd, day)
            held = guard.holds(suspensions, self._trust.accounts)
            self.held_on = day if held else None
            rows = await due.accounts(connection, vpd, day, now, self._trust.lms.rows, closing_held=held)
        if held:
            async with self._work.unit() as unit:
                await guard.hold(unit, vpd, day)
        rows = await self._opened_since([row for row in rows if row.person_id not in self._linking.returning])
        names = await self._look_up(rows, day)
        steps, settled = self._steps(rows, names, day)
        if settled:
            async with self._work.engine.begin() as connection:
                await due.note_accounts(connection, self._trust.vpd, settled)
        steps = await self._without_strangers(steps, names)
        steps.sort(key=lambda one: (one[1].operation, one[0].person_id))
        for operation, group in groupby(steps, key=lambda one: one[1].operation):
            members = list(group)
            began = time.time_ns()
            answers = await self._operate(operation, [step.account for _, step in members])
            about = (TRACER.of_person(self._trust.vpd, row.stream, row.file_no, row.person_id) for row, _ in members)
            TRACER.operated(operation, about, began)
            await self._note(members, answers, names, day)
        return returned + len(rows)

    async def _opened_since(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Check whether externally suspended accounts are active again. The bridge never reactivates them."""
        found = []
        for row in rows:
            if row.seen is not None and row.closed_by_others:
                shown = await self._accounts.find_account(row.seen.idnumber)
                if shown is not None and not shown.suspended:
                    row = replace(row, seen=replace(row.seen, suspended=False))  # noqa: PLW2901
            found.append(row)
        return found

    async def _look_up(self, rows: Sequence[AccountRow], day: date) -> dict[str, str]:
        """Return directory user names by person ID. A name that was found is not looked up again."""
        wanting = [row for row in rows if looked_up(row.person, self._trust.accounts)]
        names = {row.person_id: row.directory_name for row in wanting if row.directory_name}
        missing = [row for row in wanting if not row.directory_name]
        if missing and self._directory is not None:
            found = await self._directory.names([row.person.employee_number for row in missing])
            fresh = {row.person_id: found[row.person.employee_number] for row in missing
                     if row.person.employee_number in found}  # fmt: skip
            noted = [
                Noted(row.person_id, row.revision, done=False, directory_name=fresh[row.person_id])
                for row in missing
                if row.person_id in fresh
            ]
            async with self._work.engine.begin() as connection:
                await due.note_accounts(connection, self._trust.vpd, noted)
            names |= fresh
        return names

    def _steps(self, rows: Sequence[AccountRow], names: dict[str, str], day: date) -> tuple[list[Taken], list[Noted]]:
        policy = self._trust.accounts
        steps: list[Taken] = []
        settled: list[Noted] = []
        for row in rows:
            name = names.get(row.person_id, "")
            wanted, warnings = self._build_wanted(row, name, day)
            reactivates = policy.reactivate_on_rehire and not row.closed_by_others
            step = next_step(wanted, row.seen, reactivates=reactivates)
            if step is None and row.refused in GONE and row.seen is not None and not row.seen.suspended:
                step = Step("update_account", wanted)  # another operation could not find it, so search for it
            if step is None or (step.operation == "ensure_account" and row.matched == "asked"):
                closed_on = day if wanted.suspended and row.closed_by_others else None
                look_on = self._look_on(row, name, day)
                settled.append(
                    Noted(row.person_id, row.revision, look_on=look_on, closed_on=closed_on, warnings=warnings)
                )
            else:
                steps.append((row, step))
        return steps, settled

    def _build_wanted(self, row: AccountRow, directory_name: str, day: date) -> tuple[Account, str]:
        """Return the account that the LMS should hold, and the codes of its warnings."""
        wanted = wanted_account(self._trust.vpd, row.person, self._trust.accounts, day, directory_name)
        owned = as_owned(wanted, row.seen, row.matched)
        capabilities = self._trust.lms.accounts_capabilities
        account, warnings = substitute_refused_values(owned, row.seen, row.person.preferred_name, capabilities)
        return account, " ".join(warnings)

    def _look_on(self, row: AccountRow, name: str, day: date) -> date | None:
        """Return the next day on which the account may need to change without any new event."""
        if (looked_up(row.person, self._trust.accounts) and not name) or row.closed_by_others:
            return day + timedelta(days=1)
        return row.closes_on if row.closes_on is not None and row.closes_on > day else None

    async def _without_strangers(self, steps: list[Taken], names: dict[str, str]) -> list[Taken]:
        """Before creating accounts, search for existing ones and adopt those that match."""
        without = [row for row, _ in steps if row.seen is None]
        if not without:
            return steps
        found = await self._linking.sort(without, names)
        for row, held in found.linked:
            answer, noted = await self._linking.adopt(row, held)
            async with self._work.unit() as unit:
                look_on = self._look_on(row, names.get(row.person_id, ""), self._work.clock.today())
                failed = self._refused(unit, row, None, answer, look_on) if noted is None else noted
                await due.note_accounts(unit.connection, self._trust.vpd, [failed])
        new = {row.person_id for row in found.new}
        return [(row, step) for row, step in steps if row.seen is not None or row.person_id in new]

    async def _operate(self, operation: str, accounts: Sequence[Account]) -> list[Answer]:
        if operation == "suspend":
            return await self._accounts.suspend([account.idnumber for account in accounts])
        if operation == "reactivate":
            return await self._accounts.reactivate([account.idnumber for account in accounts])
        if operation == "ensure_account":
            return await self._accounts.ensure_account(accounts)
        return await self._accounts.update_account(accounts)

    async def _note(
        self, members: Sequence[Taken], answers: Sequence[Answer], names: dict[str, str], day: date
    ) -> None:
        strangers = [
            (row, step.account, answer)
            for (row, step), answer in zip(members, answers, strict=True)
            if step.operation == "ensure_account" and answer.status == "rejected" and answer.code in TAKEN
        ]
        asked = await self._linking.ask(strangers) if strangers else set()
        lost = [
            (row, step)
            for (row, step), answer in zip(members, answers, strict=True)
            if row.seen is not None and answer.status == "rejected" and answer.code in GONE
        ]
        noted = await self._linking.find_again(lost) if lost else []
        asked |= {row.person_id for row, _ in lost}
        async with self._work.unit() as unit:
            for (row, step), answer in zip(members, answers, strict=True):
                if answer.taken:
                    noted.append(self._taken(unit, row, step, answer, names, day))
                elif row.person_id not in asked:
                    look_on = self._look_on(row, names.get(row.person_id, ""), day)
                    noted.append(self._refused(unit, row, step, answer, look_on))
            await due.note_accounts(unit.connection, self._trust.vpd, noted)
            taken = [row.refused for (row, _), answer in zip(members, answers, strict=True) if answer.taken]
            await self._followers.follow(unit.connection, taken, day)
            opened = [row.person_id for (row, step), answer in zip(members, answers, strict=True)
                      if step.operation == "reactivate" and answer.taken]  # fmt: skip
            opened += [row.person_id for row, _ in members if row.refused in GONE]
            if opened:
                await due_learning.wake(unit.connection, self._trust.vpd, opened)

    def _taken(
        self, unit: Unit, row: AccountRow, step: Step, answer: Answer, names: dict[str, str], day: date
    ) -> Noted:
        _announce(unit, self._trust.vpd, row, step)
        lms_id = answer.lms_id or (row.seen.lms_id if row.seen else "")
        return Noted(
            row.person_id,
            row.revision,
            replace(step.account, lms_id=lms_id),
            done=step.last,
            closed_on=day if step.operation == "suspend" else None,
            matched="new" if row.seen is None and row.matched != "own" else None,
            look_on=self._look_on(row, names.get(row.person_id, ""), day) if step.last else None,
            warnings=self._build_wanted(row, names.get(row.person_id, ""), day)[1],
        )

    def _refused(self, unit: Unit, row: AccountRow, step: Step | None, answer: Answer, look_on: date | None) -> Noted:
        """Record a refusal for a later retry, or schedule a look-up if the outcome is unknown.

        An account that exists is recorded despite any error, or it would never be suspended. A failed suspension is
        retried daily and is no longer held by the guard.
        """
        if answer.status == "unknown":
            settling = timedelta(seconds=self._accounts.settling)
            return Noted(row.person_id, row.revision, done=False, not_before=self._work.clock.now() + settling)
        code = answer.code or "refused"
        refused.tell(unit, self._trust.vpd, row.person_id, row.revision, code, row.refused)
        made = None
        if step and answer.there and row.seen is None:
            made = replace(step.account, email="", fields=(), lms_id=answer.lms_id)
        closing = step is not None and step.operation == "suspend"
        if closing:
            look_on = self._work.clock.today() + timedelta(days=1)
        return Noted(row.person_id, row.revision, made, refused=code, look_on=look_on, released=closing)


def _announce(unit: Unit, vpd: str, row: AccountRow, step: Step) -> None:
    before, account, person_id, revision = row.seen, step.account, row.person_id, row.revision
    event: events.Event
    if step.operation in _EVENTS:
        event = _EVENTS[step.operation](vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision)
    elif before is None:
        event = events.AccountProvisioned(
            vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision, account_type=account.account_type
        )
    elif before.account_type == "TEMP" and account.account_type == "PERM":
        event = events.AccountPromoted(
            vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=revision, account_type=account.account_type
        )
    else:
        return
    unit.emit(event, person_id, revision)
