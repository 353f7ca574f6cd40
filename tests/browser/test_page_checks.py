"""The page checks themselves: if they found nothing, every page would pass."""

from tests.browser.page_checks import open_page


def test_every_element_that_breaks_a_rule_is_reported(browser, axe):
    images = ['<img id="first">', '<img id="second">']
    with open_page(browser, axe, "about:blank") as checker:
        checker.page.set_content("".join(images))
        assert ("image-alt", images) in checker.violations()
