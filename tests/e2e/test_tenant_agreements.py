"""Tenant isolation with the same person in three trusts: only a mutual agreement lets anything cross.

Fern works for all three. Everybody else, and every ID, differs between them, so a trust's responses and its LMS can be
searched for the others' values.
"""

import re
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import select

from shared.audit.schema import AUDIT
from tests.e2e import story
from tests.e2e.trusts import (
    open_folder,
    open_lms,
    write_settings,
)
from tests.support.e2e.tenants import TwoTrustBridge, list_api_endpoints

pytestmark = pytest.mark.usefixtures("reused_database")

OURS, PARTNER, THIRD = "991", "739", "628"
ID_PREFIXES = {OURS: "90000", PARTNER: "77300", THIRD: "66200"}
FERN = {vpd: f"{prefix}01" for vpd, prefix in ID_PREFIXES.items()}
COLLEAGUES = {OURS: "Mockford", PARTNER: "Elseford", THIRD: "Thirdford"}
"""The last name of each trust's other employee."""
COMPLETED_ON = "2026-03-03"
"""Fern completes Fire Safety on this day, at our trust only."""

EMPLOYER = {"trust": PARTNER, "purpose": "placements", "role": "employer"}
HOST = {"trust": OURS, "purpose": "placements", "role": "host"}
REGISTER = (
    "reference,kind,first_name,last_name,start,employer_vpd,employee_number\n"
    f"D1,honorary,Fern,Sampleton,2026-02-01,{OURS},29900001-2\n"
    f"D2,honorary,Rowan,Guesswork,2026-02-01,{OURS},29900012\n"
)
"""A placement for Fern, and a guess at her colleague's number."""


def localise(content: bytes, vpd: str) -> bytes:
    """Give a sample file a trust's own IDs and people, except for Fern."""
    if vpd == OURS:
        return content
    content = content.replace(b"90000", ID_PREFIXES[vpd].encode()).replace(b"Mockford", COLLEAGUES[vpd].encode())
    return re.sub(rb"QQ123456([B-D])", b"QQ" + vpd.encode() + rb"000\1", content)


@asynccontextmanager
async def run_trusts(folder: Path, agreements: Mapping[str, list[Any]]) -> AsyncIterator[TwoTrustBridge]:
    write_settings(folder, {vpd: {"agreements": agreements.get(vpd, [])} for vpd in ID_PREFIXES})
    async with open_folder(folder) as bridge:
        for name in (story.FULL, story.FIRST_CHANGES):
            for vpd in ID_PREFIXES:
                story.put(folder, vpd, name, localise(story.sample(vpd, name), vpd))
            await bridge.until_idle()
        for vpd in (PARTNER, THIRD):
            (folder / vpd / "from-trust").mkdir(exist_ok=True)
            (folder / vpd / "from-trust" / "placements.csv").write_text(REGISTER)
        story.put(folder, OURS, story.COMPLETED, story.completions(OURS))
        await bridge.until_idle()
        yield TwoTrustBridge(bridge, list_api_endpoints(bridge))


async def find_foreign_values(building: TwoTrustBridge, vpd: str) -> set[str]:
    """Return the other trusts' person IDs, names and file names in anything that a trust can read."""
    reads = [endpoint for endpoint in building.endpoints if endpoint.method == "GET" and not endpoint.guarded]
    seen = " ".join((await building.crawl(vpd, reads)).words)
    assert FERN[vpd] in seen
    others = [other for other in ID_PREFIXES if other != vpd]
    patterns = [
        rf"\b{ID_PREFIXES[other]}\d\d\b|{COLLEAGUES[other]}|CS_{other}_|completions_{other}_" for other in others
    ]
    return set(re.findall("|".join(patterns), seen))


def list_trained_today(folder: Path, vpd: str) -> set[str]:
    """Return the accounts in a trust's LMS that have a completion made at our trust."""
    current = open_lms(folder, vpd).certifications()["current"]
    return {row["idnumber"] for row in current if row["completed_on"] == COMPLETED_ON}


async def list_audits(building: TwoTrustBridge, subject: str) -> list[tuple[str, str]]:
    query = select(AUDIT.c.vpd, AUDIT.c.action).where(AUDIT.c.action.startswith(subject))
    async with building.bridge.components["console"].work.engine.connect() as connection:
        return sorted((row.vpd, row.action) for row in await connection.execute(query))


async def test_only_the_person_concerned_crosses_and_only_under_a_mutual_agreement(tmp_path: Path) -> None:
    # The third trust lists the same placements, but its halves are unanswered. It has no agreement with the partner.
    unanswered = [HOST, {"trust": OURS, "purpose": "shared-site"}]
    async with run_trusts(tmp_path, {OURS: [EMPLOYER], PARTNER: [HOST], THIRD: unanswered}) as building:
        assert await find_foreign_values(building, PARTNER) == {FERN[OURS]}
        assert await find_foreign_values(building, OURS) == set()
        assert await find_foreign_values(building, THIRD) == set()
        assert await list_audits(building, "links") == [(PARTNER, "links: started"), (OURS, "links: started")]
        assert set(await list_audits(building, "training")) == {
            (OURS, f"training: shared with trust {PARTNER}"),
            (PARTNER, f"training: received from trust {OURS}"),
        }
    assert list_trained_today(tmp_path, PARTNER) == {f"{PARTNER}-N-D1"}
    assert list_trained_today(tmp_path, THIRD) == set()
