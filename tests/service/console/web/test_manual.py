"""The console shows the manual, and links to the pages that its messages cite."""

import re

import pytest

from services.console.web.manual import link_citations
from tests.service.console.web.rig import open_console_rig


@pytest.fixture
async def site(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("viewer")
        yield console


async def test_cited_page_opens_at_its_heading(site):
    message = link_citations("<b>Ward</b>: see docs/runbook.md#workstopped, not docs/lost.md.")
    url = re.search('href="(.+?)"', message)[1]
    assert message == f'&lt;b&gt;Ward&lt;/b&gt;: see <a href="{url}">Runbook</a>, not docs/lost.md.'
    assert 'id="workstopped"' in (await site.browser.get(url)).text


@pytest.mark.parametrize("path", ["/manual/", "/manual/reference/performance.md"])
async def test_every_link_and_image_of_a_page_works(site, path):
    page = await site.browser.get(path)
    content = page.text.partition("<main")[2]
    targets = set(re.findall('(?:href|src)="([^"#:]+)[#"]', content))
    assert len(targets) > 5
    assert {target for target in targets if (await site.browser.get(page.url.join(target))).status_code != 200} == set()
    assert " style=" not in content


@pytest.mark.parametrize("name", ["lost.md", "reference", "%2e%2e/README.md"])
async def test_only_the_manuals_files_are_served(site, name):
    assert (await site.browser.get(f"/manual/{name}")).status_code == 404
