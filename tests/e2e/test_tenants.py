"""Tenant isolation: a user of one trust cannot read or change another's data through any route or page.

Both trusts run the sample story. The other trust has its own people, files and numbers, so every word that appears only
in its responses is a secret. ``make tenants`` makes 100,000 attempts.
"""

import json
import os
import random
import re
from collections.abc import AsyncIterator
from pathlib import Path
from urllib.parse import unquote_plus

import pytest

from services.console.web.app import PAGES
from shared.formats.framework.meanings import load_built_in
from tests.e2e import story
from tests.e2e.trusts import (
    open_folder,
    write_settings,
)
from tests.support.e2e.tenants import (
    CALLER,
    OURS,
    THEIRS,
    WORD,
    TwoTrustBridge,
    discover_endpoints,
    words,
)

ATTEMPTS = int(os.environ.get("ESRBRIDGE_TEST_ATTEMPTS", "1500"))
THEIR_VALUES = {b"Sampleton": b"Otherton", b"Mockford": b"Elseford", b"Placeholder": b"Strangerson",
           b"Specimen": b"Foreigner", b"Fern": b"Wilma", b"Rowan": b"Tamsin", b"Orla": b"Petra", b"90000": b"77300",
           b"QQ123456": b"QQ765432", b"31000": b"38200", b"12000": b"13900"}  # fmt: skip
"""Replacements that make the other trust's files differ from the story's."""
SUBJECTS = [title.lower() for title in load_built_in().titles.values()]
PUBLIC = {form for title in SUBJECTS for word in WORD.findall(title) for form in (word, word.capitalize())}
"""The words in the national framework's subject names, which pages show to any user."""
FOREIGN_VPDS = (THEIRS, f"{OURS}%2F..%2F{THEIRS}", f"{OURS}/../{THEIRS}", f" {THEIRS}", f"{OURS},{THEIRS}", "*", "%25")


@pytest.fixture
async def building(tmp_path: Path, reused_database: None) -> AsyncIterator[TwoTrustBridge]:
    async with open_folder(write_settings(tmp_path, {OURS: {}, THEIRS: {}})) as bridge:
        for (name, ours), (_, theirs) in zip(story.files(OURS), story.files(THEIRS), strict=True):
            story.put(tmp_path, OURS, name, ours)
            story.put(
                tmp_path, THEIRS, name, re.sub(b"|".join(THEIR_VALUES), lambda match: THEIR_VALUES[match[0]], theirs)
            )
            await bridge.until_idle()
        yield await discover_endpoints(bridge, bridge.clock)


async def test_user_cannot_read_or_change_data_of_another_trust(building: TwoTrustBridge) -> None:
    services = [endpoint for endpoint in building.endpoints if endpoint.method == "GET" and not endpoint.guarded]
    ours, theirs = await building.crawl(OURS, services), await building.crawl(THEIRS, services)
    secrets = theirs.words - ours.words - PUBLIC
    assert {"Otherton", "7730001", story.FULL.format(vpd=THEIRS)} <= secrets
    foreign = sorted({value for values in theirs.values.values() for value in values if words(value) & secrets})

    rng = random.Random(ATTEMPTS)
    status_codes, refused_subjects = set(), set()
    for number in range(ATTEMPTS):
        endpoint = building.endpoints[number % len(building.endpoints)]
        vpd = rng.choice(FOREIGN_VPDS) if endpoint.guarded and rng.random() < 0.3 else OURS
        values = {name: rng.choice(theirs.for_parameter(name) or foreign) for name in endpoint.parameters}
        params = {name: rng.choice(foreign) for name in endpoint.queries if rng.random() < 2 / len(endpoint.queries)}
        body = {name: rng.choice(foreign) for name in endpoint.fields} | {"who": CALLER.who, "why": "a test"}
        if (endpoint.method, endpoint.path) in PAGES and endpoint.method == "POST":
            body["csrf"] = building.csrf
        response = await endpoint.call(vpd, values, params, body)
        sent_words = words(unquote_plus(str(response.request.url))) | words(json.dumps(body))
        if endpoint.method == "POST" and vpd == OURS and response.status_code in (404, 409):
            refused_subjects |= words(" ".join([*values.values(), body.get("reference", "")]))
        # The audit trail repeats the ID that a refused action was sent with.
        sent_words |= refused_subjects if "/audit" in endpoint.path else set()
        leaked = (words(response.text) & secrets) - sent_words
        assert not leaked, (endpoint.method, str(response.request.url), body, sorted(leaked)[:5])
        # 503: the console's API calls other services over HTTP, and none are running here.
        assert response.status_code in (503, *range(500)), (endpoint.method, str(response.request.url), body)
        status_codes.add(response.status_code)

    assert {200, 403, 404} <= status_codes
    assert (await building.crawl(THEIRS, services)).words == theirs.words
