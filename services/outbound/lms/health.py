"""Asks a site's plugin what is wrong there although the bridge's calls succeed, for ``doctor`` and the status."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text

from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Channel, PluginDescriber, PluginDescription, SiteProblem


async def describe_plugins(channels: Sequence[Channel]) -> list[PluginDescription]:
    """Return each plugin's description."""
    return [await channel.describe_plugin() for channel in channels if isinstance(channel, PluginDescriber)]


async def list_problems(
    work: UnitOfWorkFactory, trust: TrustConfig, channels: Sequence[Channel]
) -> tuple[SiteProblem, ...]:
    """Return the problems of the site, and of the certifications that the trust uses.

    Only ``competency`` has the active mappings, but the training that it sends shows what they lead to.
    """
    problems = [problem for plugin in await describe_plugins(channels) for problem in plugin.problems]
    used = {"", *(mapping.certification for mapping in trust.mappings)}
    if others := sorted({problem.certification for problem in problems} - used):
        async with work.reading() as connection:
            used.update(await connection.scalars(_IN_USE, {"vpd": trust.vpd, "certifications": others}))
    return tuple(problem for problem in problems if problem.certification in used)


_IN_USE: Final = text("""
SELECT DISTINCT content->>'certification' FROM outbound.deliveries
WHERE vpd = :vpd AND ended = '' AND content->>'certification' = ANY(CAST(:certifications AS text[]))
""")
