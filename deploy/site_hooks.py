"""MkDocs hooks that add the files outside ``docs/`` to which the manual links, such as the changelog.

Links are written for a Git host. In the site, those files are under ``repository/``.
"""

import os
import re
from pathlib import Path
from typing import Final

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT: Final = Path(__file__).resolve().parents[1]
DOCS: Final = ROOT / "docs"

_RELATIVE_LINK: Final = re.compile(r"(?<=\]\()(?![a-z]+:)[^)\s#]+")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add each linked file that the site lacks, and follow its links too."""
    pending = list(DOCS.rglob("*.md"))
    while pending:
        page = pending.pop()
        for link in _RELATIVE_LINK.findall(page.read_text("utf-8")):
            target = (page.parent / link).resolve()
            if not target.is_file() or files.get_file_from_path(_locate_in_site(target)):
                continue
            file = File(_locate_in_site(target), None, config.site_dir, config.use_directory_urls)
            file.abs_src_path = str(target)
            files.append(file)
            if target.suffix == ".md":
                pending.append(target)
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Point each link at its target's place in the site. MkDocs reports those that have no target."""
    source_folder = Path(page.file.abs_src_path or "").parent
    site_folder = Path(page.file.src_uri).parent

    def relocate(link: re.Match[str]) -> str:
        target = (source_folder / link[0]).resolve()
        return os.path.relpath(_locate_in_site(target), site_folder) if target.is_file() else link[0]

    return _RELATIVE_LINK.sub(relocate, markdown)


def _locate_in_site(path: Path) -> str:
    if path.is_relative_to(DOCS):
        return path.relative_to(DOCS).as_posix()
    return f"repository/{path.relative_to(ROOT).as_posix()}"
