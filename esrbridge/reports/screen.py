"""The Rich console that reports print to."""

from typing import Any

from rich.console import Console
from rich.text import Text

from esrbridge.reports.printable import make_printable


class Screen(Console):
    """Prints strings and table cells as they are, because they may hold names and reasons that users wrote."""

    def __init__(self, **options: Any) -> None:  # noqa: ANN401 - passed through to Rich
        super().__init__(soft_wrap=True, **options)

    def render_str(self, text: str, **options: Any) -> Text:  # noqa: ANN401 - passed through to Rich
        """Return a string without control characters, and without interpreting markup or emoji codes."""
        plain: dict[str, Any] = {"markup": False, "emoji": False, "highlight": False}
        return super().render_str(make_printable(text), **options | plain)
