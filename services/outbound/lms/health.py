"""Asks a site's plugin what is wrong there although the bridge's calls succeed, for ``doctor`` and the status."""

from collections.abc import Sequence
from dataclasses import replace

from shared.config import TrustConfig
from shared.lms.writer_port import Channel, PluginDescriber, PluginDescription, SiteProblem


async def describe_plugins(channels: Sequence[Channel], trust: TrustConfig) -> list[PluginDescription]:
    """Return each plugin's description, with only the problems that concern this trust."""
    mapped = {row.certification for row in trust.mappings}
    plugins = [await channel.describe_plugin() for channel in channels if isinstance(channel, PluginDescriber)]
    return [replace(plugin, problems=_select_problems(plugin, mapped)) for plugin in plugins]


def _select_problems(plugin: PluginDescription, mapped: set[str]) -> list[SiteProblem]:
    missing = sorted(mapped - plugin.certifications) if plugin.certifications is not None else []
    sentence = "bridge.yaml maps '{}', but nothing in the LMS has that ID number. Correct the LMS or the mapping."
    return [
        *(problem for problem in plugin.problems if problem.certification in {"", *mapped}),
        *(SiteProblem("certification-missing", sentence.format(name), name) for name in missing),
    ]
