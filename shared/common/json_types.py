"""Type aliases for JSON with an externally defined structure, such as LMS responses."""

from typing import Any, TypeAlias

Json: TypeAlias = dict[str, Any]
"""A JSON object. The services' own requests and responses have models in ``shared.contracts``."""
