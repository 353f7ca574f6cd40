"""Using a page with the keyboard alone."""

from playwright.sync_api import Page

MAX_TAB_PRESSES = 120


def tab_to(page: Page, selector: str) -> None:
    """Press Tab until the element has the focus, and assert that the focus is visible."""
    for _ in range(MAX_TAB_PRESSES):
        page.keyboard.press("Tab")
        if page.evaluate(
            "wanted => document.activeElement !== null && document.activeElement.matches(wanted)", selector
        ):
            focus_visible = page.evaluate(
                "() => { const s = getComputedStyle(document.activeElement);"
                " return s.outlineStyle !== 'none' || s.boxShadow !== 'none'; }"
            )
            assert (selector, focus_visible) == (selector, True)
            return
    raise AssertionError(f"{selector} cannot be reached with the Tab key")


def type_in(page: Page, selector: str, text: str) -> None:
    tab_to(page, selector)
    page.keyboard.type(text)


def press(page: Page, selector: str, key: str = "Enter") -> None:
    tab_to(page, selector)
    page.keyboard.press(key)
