"""Reads what the services' features declare."""

from shared.platform.features.declaration import load_service
from shared.platform.features.issues import IssueFinder


async def find_issues(service, connection, trusts, now):
    return await IssueFinder(load_service(service)).find_declared(connection, trusts, now)
