"""A minimal LMS product that is not registered in the bridge. Its site is a folder of JSON files.

Running this module registers the product and then starts the ``esrbridge`` command.
"""

import json
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path

from shared.lms import registry
from shared.lms.contexts import ReaderContext, WriterContext
from shared.lms.product import Capability, Driver, Feed, FeedContent, Product
from shared.lms.reader_port import Changes, ReadCompletion
from shared.lms.settings import Routing, Section, SiteSettings
from shared.lms.writer_port import Account, AccountSearchCriteria, Candidate, Finding, OperationResult


class TinySection(Section):
    site: Path | None = None


class TinySettings(SiteSettings):
    tiny: TinySection = TinySection()


class AccountWriter:
    """Implements as much of ``Accounts`` as a first load uses."""

    commit_delay_seconds = 0.0

    def __init__(self, site: Path) -> None:
        self._site = site

    async def check(self) -> list[Finding]:
        return []

    async def find_candidates(self, criteria: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        return [[] for _ in criteria]

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        for account in accounts:
            (self._site / f"{account.idnumber}.account").write_text(json.dumps({"username": account.username}))
        return [OperationResult("applied")] * len(accounts)

    update_account = ensure_account

    async def close(self) -> None:
        pass


class CompletionReader:
    """Reads ``completions.json``. The cursor is the number of completions read."""

    def __init__(self, context: ReaderContext[TinySettings]) -> None:
        self._store = context.store
        self._path = context.settings.tiny.site / "completions.json"

    async def read(self) -> bool:
        rows = json.loads(self._path.read_text())
        completions = [
            ReadCompletion(reference, user, certification, datetime.fromisoformat(time))
            for reference, user, certification, time in rows[int(await self._store.load_cursor() or 0) :]
        ]
        await self._store.save_changes(Changes(cursor=str(len(rows)), completions=completions))
        return False

    async def close(self) -> None:
        pass


class TinyDriver(Driver[TinySettings]):
    name = "tiny"
    capabilities = Capability.ACCOUNTS

    def validate(self, settings: TinySettings) -> None:
        if settings.tiny.site is None:
            raise ValueError("driver 'tiny' needs 'tiny.site'")

    async def create_writer(self, context: WriterContext[TinySettings]) -> AccountWriter:
        return AccountWriter(context.settings.tiny.site)


class TinyFeed(Feed[TinySettings]):
    name = "tiny-completions"
    reads = FeedContent.COMPLETIONS
    file_prefix = "api-tiny-"

    def is_enabled(self, settings: TinySettings, routing: Routing) -> bool:
        return routing.accounts == TinyDriver.name

    def create_reader(self, context: ReaderContext[TinySettings]) -> CompletionReader:
        return CompletionReader(context)


class Tiny(Product):
    name = "tiny"
    settings = TinySettings
    drivers = (TinyDriver(),)
    feeds = (TinyFeed(),)


if __name__ == "__main__":
    registry.PRODUCTS.append(Tiny())

    from esrbridge.cli import app

    app()
