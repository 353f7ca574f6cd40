"""The erasure pages: what stops a wrong erasure, and what is audited."""

import re
from collections.abc import AsyncIterator, Mapping
from itertools import count

import httpx2
import pytest
from sqlalchemy import select

from services.console.peers import SERVICES
from shared.audit.entry import describe_action
from shared.audit.schema import AUDIT
from shared.contracts.staff.erasure import AWAITS_SUSPENSION
from shared.platform.erasure import register
from tests.service.console.web.rig import ConsoleRig, open_console_rig

PAGE = "/trusts/991/erasure"
_PERSON_IDS = count(5_550_001)


class Leaver:
    """A leaver whom the stubbed services know. Each test has another, because erasures stay registered."""

    def __init__(self, site: ConsoleRig) -> None:
        self.site, self.id = site, str(next(_PERSON_IDS))
        site.responses |= {f"{service}/erasure/check": {"rows": {"facts": 2}} for service in SERVICES}
        site.responses["people/erasure/records"] = {"file_numbers": {self.id: 1}, "status": "leaver"}
        site.responses["POST people/erasure/reason"] = {"mentions_person": False}
        self.match = {"person_id": self.id, "name": "Siân O'Brien-Testley"}
        site.responses[f"people/people/{self.id}/profile"] = self.match | {"person_ids": [self.id]}
        site.responses["POST people/people/search"] = {"people": [self.match]}

    async def preview(self) -> httpx2.Response:
        return await self.site.form(PAGE, f"{PAGE}/preview", person=self.id)

    async def read_form(self) -> dict[str, str]:
        (checksum,) = re.findall(r'name="checksum" value="(\w+)"', (await self.preview()).text)
        return {"person": self.id, "checksum": checksum, "name": "sian obrien testley", "why": "request 17"}

    async def confirm(self, form: Mapping[str, str]) -> httpx2.Response:
        return await self.site.form(PAGE, f"{PAGE}/confirm", **form)

    async def is_erased(self) -> bool:
        async with self.site.site.work.reading() as connection:
            return self.id in await register.list_erased(connection, "991")

    async def list_audited(self) -> list[tuple[str, str]]:
        query = select(AUDIT).where(AUDIT.c.who == self.id, AUDIT.c.action.startswith("people"))
        async with self.site.site.work.reading() as connection:
            rows = (await connection.execute(query.order_by(AUDIT.c.id))).all()
        assert len({(row.subject, row.credential) for row in rows}) == 1
        return list(dict.fromkeys((describe_action(row.action, row.outcome), row.why) for row in rows))


@pytest.fixture
async def leaver(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Leaver]:
    async with open_console_rig(module_database, passwords["console"]) as site:
        person = Leaver(site)
        await site.sign_in("operator", who=person.id)
        yield person


async def test_erasure_and_readmission_are_audited_and_a_second_click_repeats_nothing(leaver: Leaver) -> None:
    form = await leaver.read_form()
    url = (await leaver.confirm(form)).headers["location"]
    assert (await leaver.is_erased(), leaver.id in url) == (True, False)
    assert (await leaver.confirm(form | {"why": "again"})).headers["location"] == url

    assert (await leaver.site.form(url, f"{url}/readmit", why=" ")).status_code == 422
    assert await leaver.is_erased()
    await leaver.site.form(url, f"{url}/readmit", why="an error")

    assert not await leaver.is_erased()
    assert await leaver.list_audited() == [
        ("people: preview erasure", ""),
        ("people: erase", "request 17"),
        ("people: readmit", "an error"),
    ]
    assert (await leaver.site.browser.get(url, headers={"HX-Request": "true"})).headers["HX-Refresh"] == "true"


async def test_slips_in_the_form_erase_nobody(leaver: Leaver) -> None:
    form = await leaver.read_form()
    for slip, message in (
        ({"name": ""}, "The name you entered"),
        ({"name": "Testley"}, "The name you entered"),
        ({"name": leaver.id}, "The name you entered"),
        ({"why": " "}, "Enter a reason"),
        ({"checksum": ""}, "changed since the preview"),
    ):
        assert message in (await leaver.confirm(form | slip)).text
    leaver.site.responses["POST people/erasure/reason"] = {"mentions_person": True}
    assert "name out of it" in (await leaver.confirm(form | {"why": "asked for by Ms Testley"})).text
    assert not await leaver.is_erased()


@pytest.mark.parametrize("has_name", [False, True])
async def test_person_without_a_name_or_with_a_namesake_needs_their_number(leaver: Leaver, has_name: bool) -> None:
    if has_name:
        leaver.site.responses[f"lookup {leaver.match['name']}"] = [leaver.id, "9"]
    else:
        del leaver.site.responses[f"people/people/{leaver.id}/profile"]
    form = await leaver.read_form()
    for typed in ("", "9", leaver.id[:-1]):
        assert 'id="number-error"' in (await leaver.confirm(form | {"number": typed})).text
    assert not await leaver.is_erased()
    await leaver.confirm(form | {"number": leaver.id})
    assert await leaver.is_erased()


async def test_record_merged_after_the_preview_is_not_erased_unseen(leaver: Leaver) -> None:
    form = await leaver.read_form()
    leaver.site.responses["people/erasure/records"]["file_numbers"]["9990001"] = 1

    response = await leaver.confirm(form)

    assert (response.status_code, "9990001" in response.text, await leaver.is_erased()) == (409, True, False)
    assert (await leaver.list_audited())[-1] == ("people: erase (refused)", "")


async def test_force_covers_only_the_waits_that_were_shown(leaver: Leaver) -> None:
    earlier_form = await leaver.read_form()
    leaver.site.responses["outbound/erasure/check"] = {"waits": {leaver.id: AWAITS_SUSPENSION}}
    assert (await leaver.confirm(earlier_form | {"force": "yes"})).status_code == 409
    form = await leaver.read_form()
    assert "has not been suspended yet" in (await leaver.confirm(form)).text
    assert not await leaver.is_erased()

    await leaver.confirm(form | {"force": "yes"})

    assert (await leaver.list_audited())[-1] == ("people: erase by force", "request 17")


async def test_nobody_is_erased_while_a_service_that_could_object_is_down(leaver: Leaver) -> None:
    form = await leaver.read_form()
    leaver.site.responses["outbound/erasure/check"] = 503
    response = await leaver.confirm(form)
    assert (response.status_code, "nothing was erased" in response.text) == (503, True)
    assert not await leaver.is_erased()
