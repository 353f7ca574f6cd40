"""The function by which the bridge tells the plugin its mappings."""

from sandbox import plugin_mappings
from sandbox.moodle.plugin.context import Context, build_outcome
from shared.common.json_types import Json


def set_mappings(context: Context, prefix: str, content: str) -> Json:
    """Replace a trust's list."""
    plugin_mappings.save_list(context.db, prefix, content)
    return build_outcome("updated")
