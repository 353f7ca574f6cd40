"""Type aliases for JSON whose shape is not ours to declare, such as an LMS's responses."""

from typing import Any, TypeAlias

Json: TypeAlias = dict[str, Any]
"""A JSON object. The services' own requests and responses have models in ``shared.contracts``."""
