"""Every event has a documentation page."""

from shared import events
from tools.reference.event_pages import INDEX, render_pages


def test_every_event_has_a_page_listing_its_fields() -> None:
    pages = render_pages()
    assert set(pages) == {INDEX, *(f"{name}.md" for name in events.TYPES)}
    for name, kind in events.TYPES.items():
        page = pages[f"{name}.md"]
        assert [field for field in kind.__struct_encode_fields__ if f"| `{field}` |" not in page] == []
        assert (kind.__doc__ or "").splitlines()[0] in page


def test_each_event_says_which_of_its_fields_is_its_revision_or_that_it_has_none() -> None:
    pages = render_pages()
    for name, kind in events.TYPES.items():
        field = events.find_revision_field(kind)
        said = f"`{field}`" if field else "none"
        assert f"({name}.md) | {said} |" in pages[INDEX]
        assert f"#delivery): {said}." in pages[f"{name}.md"]
        assert field is None or field.partition(".")[0] in kind.__struct_fields__
        assert field or not {"revision", "person"} & set(kind.__struct_fields__)


def test_page_lists_the_consumers_of_the_event() -> None:
    assert "Consumed by `competency.events`, `outbound.events`." in render_pages()["people.EmployeeHired.md"]


def test_field_docstrings_appear_on_the_page() -> None:
    assert "Set only if the trust needs NI numbers" in render_pages()["people.ApplicantOffered.md"]
