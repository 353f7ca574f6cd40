"""Builds the manual as a site with Zensical: ``python deploy/build_site.py``.

The manual's links are written for a Git host, and some lead out of ``docs/``, such as to the changelog. Zensical reads
one folder, so it gets a copy of ``docs/`` with those files under ``repository/``.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path
from typing import Final

import yaml

ROOT: Final = Path(__file__).resolve().parents[1]
SETTINGS: Final = "mkdocs.yml"

_RELATIVE_LINK: Final = re.compile(r"(?<=\]\()(?![a-z]+:)[^)\s#]+")
_CODE: Final = re.compile(r"^ *```.*?^ *```|`[^`]*`", re.DOTALL | re.MULTILINE)


def build_site(root: Path, output: Path) -> None:
    """Write the site of the repository in ``root`` to ``output``. A broken link or menu ends the process."""
    # Zensical keeps a cache beside its settings. In a new folder it checks every page, and leaves our .cache alone.
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        shutil.copy(root / SETTINGS, project)
        pages = project / "docs"
        _copy_pages(root, pages)
        if problems := [*_find_links_without_file(pages), *_find_menu_problems(pages, root / SETTINGS)]:
            raise SystemExit("\n".join(problems))
        result = subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=project, check=False)
        if result.returncode:
            raise SystemExit("The site was not built. Correct what Zensical reports above.")
        shutil.rmtree(output, ignore_errors=True)
        shutil.copytree(project / "site", output)


def _copy_pages(root: Path, destination: Path) -> None:
    """Copy the manual and each file to which it links, following the links of those too."""
    pending = [path for path in (root / "docs").rglob("*") if path.is_file()]
    while pending:
        source = pending.pop()
        copy = destination / _locate_in_site(root, source)
        if copy.exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix != ".md":
            shutil.copyfile(source, copy)
            continue
        markdown = source.read_text("utf-8")
        copy.write_text(_relocate_links(root, source, markdown), "utf-8")
        targets = ((source.parent / link).resolve() for link in _RELATIVE_LINK.findall(markdown))
        pending += [target for target in targets if target.is_file()]


def _relocate_links(root: Path, page: Path, markdown: str) -> str:
    """Point each link at its target's place in the site."""

    def relocate(link: re.Match[str]) -> str:
        target = (page.parent / link[0]).resolve()
        if not target.is_file():
            return link[0]
        return os.path.relpath(_locate_in_site(root, target), _locate_in_site(root, page).parent)

    return _RELATIVE_LINK.sub(relocate, markdown)


def _locate_in_site(root: Path, path: Path) -> Path:
    if path.is_relative_to(root / "docs"):
        return path.relative_to(root / "docs")
    return "repository" / path.relative_to(root)


def _find_links_without_file(pages: Path) -> Iterator[str]:
    """Zensical checks links to pages and images, but not those to other files or to folders."""
    for page in sorted(pages.rglob("*.md")):
        prose = _CODE.sub("", page.read_text("utf-8"))
        for link in _RELATIVE_LINK.findall(prose):
            if not (page.parent / link).is_file():
                yield f"{page.relative_to(pages)} links to {link}, which is not a file."


def _find_menu_problems(pages: Path, settings_file: Path) -> Iterator[str]:
    """Zensical does not compare its menu with the pages."""
    settings = yaml.load(settings_file.read_text("utf-8"), yaml.BaseLoader)  # noqa: S506 - this loader builds no objects
    listed = set(_list_menu_pages(settings["nav"]))
    existing = {page.relative_to(pages).as_posix() for page in pages.rglob("*.md")}
    for name in sorted(listed - existing):
        yield f"{name} does not exist. Remove it from 'nav' in {SETTINGS}."
    for name in sorted(existing - listed):
        if not any(fnmatch(f"/{name}", pattern) for pattern in settings["not_in_nav"].split()):
            yield f"{name} is not in the menu. Add it to 'nav' in {SETTINGS}."


def _list_menu_pages(menu: object) -> Iterator[str]:
    if isinstance(menu, dict):
        menu = list(menu.values())
    if isinstance(menu, list):
        for entry in menu:
            yield from _list_menu_pages(entry)
    else:
        yield str(menu)


if __name__ == "__main__":
    build_site(ROOT, ROOT / "dist" / "site")
