"""The site has the files to which the manual links, and is not built if a reader could get lost in it."""

from pathlib import Path

import pytest

from deploy.build_site import ROOT, SETTINGS, build_site


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A manual of two pages, with the real settings apart from the menu."""
    settings, _, _ = (ROOT / SETTINGS).read_text().partition("\nnav:")
    (tmp_path / SETTINGS).write_text(f"{settings}\nnav: [README.md, {{Words: [glossary.md]}}]\n")
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/README.md").write_text("# Home\n")
    (tmp_path / "docs/glossary.md").write_text("# Glossary\n")
    (tmp_path / "CHANGELOG.md").write_text("# Changes\n\n[Words](docs/glossary.md), [code](rules.py)\n")
    (tmp_path / "rules.py").write_text("LIMIT = 1\n")
    return tmp_path


def test_linked_files_outside_the_manual_are_in_the_site(repository: Path) -> None:
    (repository / "docs/README.md").write_text("# Home\n\n[Changes](../CHANGELOG.md#changes), `[not](a-link)`\n")
    site = repository / "site"
    build_site(repository, site)
    assert 'repository/CHANGELOG/#changes"' in (site / "index.html").read_text()
    assert 'href="../rules.py"' in (site / "repository/CHANGELOG/index.html").read_text()
    assert (site / "repository/rules.py").read_text() == "LIMIT = 1\n"


@pytest.mark.parametrize("link", ["gone.md", "../gone.py", "../docs/", "/glossary.md"])
def test_a_link_to_no_file_fails(repository: Path, link: str) -> None:
    (repository / "docs/README.md").write_text(f"# Home\n\n[Text]({link})\n")
    with pytest.raises(SystemExit, match=f"README.md links to {link},"):
        build_site(repository, repository / "site")


def test_a_link_to_no_heading_fails(repository: Path, capfd: pytest.CaptureFixture[str]) -> None:
    (repository / "docs/README.md").write_text("# Home\n\n[Text](glossary.md#gone)\n")
    with pytest.raises(SystemExit):
        build_site(repository, repository / "site")
    assert "anchor does not exist" in "".join(capfd.readouterr())
    assert not (repository / "site").exists()


def test_the_menu_lists_exactly_the_pages(repository: Path) -> None:
    (repository / "docs/glossary.md").rename(repository / "docs/words.md")
    with pytest.raises(SystemExit, match=r"glossary\.md does not exist.*\nwords\.md is not in the menu"):
        build_site(repository, repository / "site")
