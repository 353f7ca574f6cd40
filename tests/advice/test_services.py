"""The rows of the table of advice whose kinds only running services have."""

import pytest

from tests.advice.table import list_rows
from tests.service.replicas import create_starter

pytestmark = pytest.mark.fresh_sessions


class ServiceCase:
    """One incident or task of an installation. A row starts ``console`` with ``replica``."""

    def __init__(self, kind, replica, folder, database):
        self.kind, self.replica, self.folder, self.database = kind, replica, folder, database
        self.console = None
        self.was_shown = self.has_ended = False

    async def expect(self, advice):
        """Wait until the issue is the only one, with these words in its advice."""

        def is_shown(trusts):
            issues = _list_issues(trusts)
            return issues and all(issue["what"] == self.kind and advice in issue["advice"] for issue in issues)

        await self.console.wait_for_json("/v1/needs", is_shown)
        self.was_shown = True

    async def wait_until_ended(self):
        await self.console.wait_for_json("/v1/needs", lambda trusts: not _list_issues(trusts))
        self.has_ended = self.was_shown


def _list_issues(trusts):
    return [issue for trust in trusts.values() for issue in trust["needs_somebody"]]


@pytest.mark.parametrize("row", [row for row in list_rows() if row.needs_services], ids=lambda row: row.name)
async def test_following_the_advice_ends_the_issue(row, database, passwords, rabbitmq_url, tmp_path, monkeypatch):
    replica = create_starter(database, passwords, rabbitmq_url, tmp_path, monkeypatch)
    case = ServiceCase(row.kind, replica, tmp_path, database)
    await row.story(case)
    assert case.has_ended
