"""The services that the console calls."""

from typing import Final

SERVICES: Final = ("ingest", "people", "competency", "outbound", "confirmations")
"""The other services, in pipeline order."""
