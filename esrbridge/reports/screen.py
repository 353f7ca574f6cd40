"""The Rich console that reports print to."""

import sys
from collections.abc import Iterable
from typing import Any

from rich.console import Console, ConsoleOptions, RenderableType
from rich.segment import Segment
from rich.text import Text

from esrbridge.reports.printable import CleanStream, make_printable
from shared.common.control_characters import clean_text


class Screen(Console):
    """Prints strings and table cells as they are, because they may hold names and reasons that users wrote."""

    def __init__(self, *, stderr: bool = False, **options: Any) -> None:  # noqa: ANN401 - passed through to Rich
        stream = sys.stderr if stderr else sys.stdout
        options.setdefault("file", stream.raw if isinstance(stream, CleanStream) else None)
        super().__init__(soft_wrap=True, stderr=stderr, **options)

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        """Clean every piece of text, as this writes past the command's ``CleanStream``."""
        for segment in super().render(renderable, options):
            yield segment if segment.control else Segment(clean_text(segment.text), segment.style)

    def render_str(self, text: str, **options: Any) -> Text:  # noqa: ANN401 - passed through to Rich
        """Return a string without control characters, and without interpreting markup or emoji codes."""
        plain: dict[str, Any] = {"markup": False, "emoji": False, "highlight": False}
        return super().render_str(make_printable(text), **options | plain)
