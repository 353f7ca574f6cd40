"""The manual that is installed with the bridge, as HTML for the console.

People who work in the console have no checkout, and their network may reach no other site.
"""

import posixpath
import re
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from markupsafe import Markup, escape

if TYPE_CHECKING:
    from markdown_it.token import Token

DOCS: Final = Path(__file__).parents[3] / "docs"
MANUAL_URL: Final = "/manual"
INDEX: Final = "README.md"

_CITATION: Final = re.compile(r"(?<![\w/])docs/(?P<name>[\w/-]+\.md)(?P<anchor>#[\w-]+)?")


@cache
def list_files() -> dict[str, Path]:
    """Return the manual's files by name. A request chooses among these, and never builds a path."""
    return {path.relative_to(DOCS).as_posix(): path for path in DOCS.rglob("*") if path.is_file()}


@cache
def read_title(name: str) -> str:
    """Return a page's first heading."""
    first_line = list_files()[name].read_text("utf-8").partition("\n")[0]
    return first_line.removeprefix("# ").replace("`", "")


def link_citations(text: str) -> Markup:
    """Escape one of the bridge's messages, and turn each page of the manual that it cites into a link.

    Commands print the same messages, which is why they cite a file.
    """

    def link(citation: re.Match[str]) -> str:
        name = citation["name"]
        if name not in list_files():
            return citation[0]
        url = f"{MANUAL_URL}/{name}{citation['anchor'] or ''}"
        return Markup('<a href="{}">{}</a>').format(url, read_title(name))

    return Markup(_CITATION.sub(link, escape(text)))  # noqa: S704 - escaped here


def render_page(name: str) -> Markup:
    """Return a page's HTML, in which headings have the same anchors as on a Git host."""
    from markdown_it import MarkdownIt  # noqa: PLC0415 - few processes ever show the manual
    from mdit_py_plugins.anchors import anchors_plugin  # noqa: PLC0415

    parser = MarkdownIt("commonmark", {"html": False}).enable("table").use(anchors_plugin, max_level=6)
    source = re.sub(r"<!--.*?-->", "", list_files()[name].read_text("utf-8"))
    tokens = parser.parse(source)
    for block in tokens:
        _adapt_block(block)
        for token in block.children or ():
            if token.type == "link_open":
                _unlink_if_not_installed(token, name)
    return Markup(parser.renderer.render(tokens, parser.options, {}))  # noqa: S704 - the parser escapes all HTML


def _adapt_block(block: "Token") -> None:
    if block.type == "table_open":
        block.attrSet("tabindex", "0")  # a wide table scrolls, also by keyboard
    if block.attrs.pop("style", None) == "text-align:right":  # the security policy forbids inline styles
        block.attrSet("class", "app-number")


def _unlink_if_not_installed(link: "Token", page: str) -> None:
    """Leave only the text of a link to the rest of the repository."""
    target = urlsplit(str(link.attrs["href"]))
    if target.scheme or not target.path:
        return
    name = posixpath.normpath(posixpath.join(posixpath.dirname(page), target.path))
    if name not in list_files():
        link.attrs = {"title": f"{name.removeprefix('../')} in the repository"}
