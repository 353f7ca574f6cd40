"""The ``posts`` section of a trust in ``bridge.yaml``: a second source for wards, positions and managers."""

from pathlib import Path
from typing import Final, Self

from pydantic import BaseModel, ConfigDict, Field, field_validator

from shared.common.config_types.connections import Connection

STAFF_LIST_SOURCE: Final = "staff-list"


class PostSettings(BaseModel):
    """Where wards, positions and managers come from if ESR's feed lacks them. See docs/connecting/staff-list.md."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    source: str = ""
    """What arrives in ``from-posts``: ``staff-list``, or the profile of a feed, such as ``esr-go-gdw``."""
    stale_after_days: int = Field(default=14, ge=1, le=366)
    """The number of days without a new file before the source needs attention."""
    connection: Connection = Connection()
    """The connection that collects its files. Without one, upload them or put them in ``from-posts``."""

    @property
    def is_staff_list(self) -> bool:
        """Whether the source is a spreadsheet."""
        return self.source == STAFF_LIST_SOURCE

    @property
    def profile(self) -> str:
        """The profile of the source if it is a feed, or else an empty string."""
        return "" if self.is_staff_list else self.source

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``."""
        source = str(folder / self.source) if self.source.endswith((".yaml", ".yml")) else self.source
        return self.model_copy(update={"source": source, "connection": self.connection.resolve_paths(folder)})

    @field_validator("connection")
    @classmethod
    def _collect_only(cls, connection: Connection) -> Connection:
        if not connection.collect_from:
            raise ValueError("set 'collect_from'. Nothing is delivered to the source of posts")
        return connection.model_copy(update={"deliver_to": ""}) if connection.remote else connection
