"""The route that shows how well a second source of posts covers the feed's people."""

from fastapi import APIRouter

from services.people.posts.coverage import load_coverage
from shared.common.clock import Clock
from shared.contracts.staff.people import LimitQuery
from shared.contracts.staff.posts import GET_POST_COVERAGE, PostCoverage
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_coverage_route(router: APIRouter, reader: TrustReader, clock: Clock) -> None:
    """Add the route."""

    @handle(router, GET_POST_COVERAGE)
    async def get_post_coverage(vpd: Vpd, query: LimitQuery) -> PostCoverage:
        """List the rows of the staff list or GO feed that match nobody, and the employees without a row."""
        async with reader.trust(vpd) as connection:
            return await load_coverage(connection, vpd, clock.today(), query.limit)
