"""Opens a page in Chromium, and crops it to the part that a guide describes."""

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from playwright.sync_api import Browser, FloatRect, Page, sync_playwright

from tests.screenshots.trusts import OpenTrust

MARGIN_PIXELS: Final = 12


@dataclass(frozen=True, slots=True)
class Shot:
    """One image. It reaches from the first match of the selector ``top`` to the first match of ``bottom``.

    Let ``bottom`` select real content, so that an empty page fails instead of being photographed.
    """

    name: str
    path: str
    """The page to open, relative to the trust's URL."""
    bottom: str
    top: str = "h1"
    prepare: Callable[[OpenTrust], None] | None = None
    """Leads from that page to the one to photograph."""


@contextmanager
def open_browser() -> Iterator[Browser]:
    installed = filter(None, map(shutil.which, ("chromium-headless-shell", "chromium", "chromium-browser")))
    program = os.environ.get("ESRBRIDGE_TEST_CHROMIUM") or next(installed, None)
    if not program:
        raise SystemExit("Install chromium, or set ESRBRIDGE_TEST_CHROMIUM.")
    # Text without coloured fringes makes smaller files.
    arguments = ["--disable-dev-shm-usage", "--disable-gpu", "--disable-lcd-text"]
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch(executable_path=program, args=arguments) as browser,
    ):
        yield browser


def take(trust: OpenTrust, shot: Shot) -> bytes:
    """Return the shot as a PNG."""
    page = trust.page
    trust.visit(shot.path)
    if shot.prepare:
        shot.prepare(trust)
    page.wait_for_load_state()
    page.mouse.move(0, 0)
    page.evaluate("document.activeElement.blur(); window.scrollTo(0, 0)")
    # A back link sits so close above the heading that the margin would show half of it.
    page.locator("main a", has_text="Back to").evaluate_all("links => links.forEach(link => link.remove())")
    bottom = _measure(page, f"main >> {shot.bottom}")
    top = _measure(page, f"main >> {shot.top}")
    column = _measure(page, "main")
    clip = FloatRect(
        x=column["x"] - MARGIN_PIXELS,
        y=top["y"] - MARGIN_PIXELS,
        width=column["width"] + 2 * MARGIN_PIXELS,
        height=bottom["y"] + bottom["height"] - top["y"] + 1.5 * MARGIN_PIXELS,
    )
    return page.screenshot(clip=clip, animations="disabled")


def _measure(page: Page, selector: str) -> FloatRect:
    box = page.locator(selector).first.bounding_box()
    assert box is not None, f"{selector} is not visible on {page.url}"
    return box
