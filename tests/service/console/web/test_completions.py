"""The completions pages: issues, the history of one completion, and operators' decisions."""

from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest
from sqlalchemy import select

from shared.audit.schema import AUDIT
from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.completions import (
    ANOMALY,
    ANSWER,
    CMC,
    COMPLETIONS_PAGE,
    FILE,
    HISTORY,
    HISTORY_PAGE,
    ITEM,
    LEDGER,
    NIGHT,
    PERSON,
    REFERENCE,
    REFUSED,
    SENT_FILE,
    get_page,
    use_real_services,
)

"""The responses of services that have sent five completions, of which ESR rejected one."""


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as rig:
        rig.responses |= LEDGER
        await rig.sign_in("operator")
        yield rig


def text_around(body: str, word: str, before: int = 0, after: int = 300) -> str:
    index = body.index(word)
    return body[max(0, index - before) : index + after]


async def last_audit_event(site: ConsoleRig) -> tuple[str, str, str]:
    _, who, action, _, why = (await site.audit_events())[-1]
    return who, action, why


# --- viewing ---


async def test_each_day_shows_whether_sent_is_confirmed_refused_and_open_together(site: ConsoleRig) -> None:
    site.responses["confirmations/completions/nights"] = [NIGHT, NIGHT | {"day": "2026-03-02", "open": 2}]
    body = await get_page(site, COMPLETIONS_PAGE)
    first, second = text_around(body, "3 March 2026", after=700), text_around(body, "2 March 2026", after=700)
    assert (">Yes<" in first, ">No<" in second) == (True, True)


async def test_issues_are_counted_and_an_unavailable_service_shows_unknown(site: ConsoleRig) -> None:
    body = await get_page(site, COMPLETIONS_PAGE)
    for name, number in (("Rejected by ESR", "2"), ("Invalid or unanswered", "3"), ("Unmatched confirmations", "1")):
        assert f">{number}</strong>" in text_around(body, f"{name}</a>")
    site.responses["outbound/answers/stopped-completions"] = 503
    assert "Unknown" in text_around(await get_page(site, COMPLETIONS_PAGE), "Rejected by ESR</a>")
    site.responses["confirmations/completions/nights"] = 503
    assert "The confirmations service did not respond." in await get_page(site, COMPLETIONS_PAGE, 503)


async def test_changes_for_esr_that_wait_for_approval_need_attention(site):
    async def read_row():
        return text_around(await get_page(site, COMPLETIONS_PAGE), 'approvals">On hold</a>').partition("</dd>")[0]

    assert ">None<" in await read_row()
    stopped = {"states": {"held": 30, "declined": 10, "withdrawal_held": 4}}
    site.responses["outbound/answers/stopped-completions"] = stopped
    assert ">34<" in await read_row()


async def test_pages_have_an_empty_state(site: ConsoleRig) -> None:
    site.responses |= {
        "confirmations/completions": [], "confirmations/completions/nights": [],
        "confirmations/completions/refused": [], "confirmations/completions/files": {"files": [], "next": ""},
        "confirmations/completions/unmatched": {"unmatched": [], "next": ""},
    }  # fmt: skip
    assert "No completions were sent." in await get_page(site, COMPLETIONS_PAGE)
    empty_messages = {
        "items": "No records found.",
        "refused": "ESR has not rejected any completions.",
        "unmatched": "There are no unmatched confirmations.",
        "files": "No completion files have been sent.",
    }
    for page in ("items", "refused", "unmatched", "files"):
        assert empty_messages[page] in await get_page(site, f"{COMPLETIONS_PAGE}/{page}")
    assert "No completion file with this name" in await get_page(site, f"{COMPLETIONS_PAGE}/files/none.DAT", 404)


async def test_rejections_are_listed_by_code_with_meaning_and_advice(site: ConsoleRig) -> None:
    body = await get_page(site, f"{COMPLETIONS_PAGE}/refused")
    for expected in ("B201: Person is not known to the receiver", "Wait for the person", "2 unresolved", "by itself"):
        assert expected in body
    assert f'href="{COMPLETIONS_PAGE}/items?state=rejected&amp;code=B201"' in body


async def test_completion_history_is_shown_in_order(site: ConsoleRig) -> None:
    site.responses["outbound/decisions?subject=" + REFERENCE] = [
        {"subject": REFERENCE, "decision": "resend", "who": "sam", "why": "lost", "at": "2026-03-04T07:00:00+00:00",
         "details": {}},
    ]  # fmt: skip
    body = await get_page(site, HISTORY_PAGE)
    steps = ("completions-1.csv", "Withheld, because the person is not", "Sent 3 March 2026, 6:00pm as new",
             "ESR reported fail, B201", "Warning: <strong>C104:", "shows a difference: missing",
             "sam: resend. lost")  # fmt: skip
    positions = [body.index(step) for step in steps]
    assert positions == sorted(positions)
    assert "1 March 2026" in body
    assert "Next step: Ask HR." in body
    assert '<a href="/trusts/991/people/' in body
    site.responses["confirmations/completions/ledger"] = {"completions": [], "next": ""}
    assert "Nothing has been sent with this reference." in await get_page(
        site, f"{COMPLETIONS_PAGE}/references/none", 404
    )


@pytest.mark.parametrize(
    ("code", "meaning", "advice"),
    [
        ("O101", "the person is not a member of the trust&#39;s staff", "No action is needed. If they are hired"),
        ("O201", "ESR has not confirmed the completion, and the trust&#39;s limit", "Ask ESR whether the file arrived"),
        ("B204", "Competence ID not known in this VPD", "If ESR has the competence under another ID"),
        ("F005", "Trailer missing", "Check whether the file arrived incomplete"),
        ("X999", "the bridge does not recognise the code", "Ask ESR what the code means"),
    ],
)
async def test_every_code_is_shown_with_its_meaning_and_advice(
    site: ConsoleRig, code: str, meaning: str, advice: str
) -> None:
    answered = SENT_FILE | {"answers": [SENT_FILE["answers"][0] | {"code": code}]}
    pages: tuple[tuple[str, str, Any], ...] = (
        (f"/items?state=rejected&code={code}", "confirmations/completions", []),
        (f"/files/{FILE}", "confirmations/completions/files", {"files": [answered], "next": ""}),
    )  # fmt: skip
    for path, service, stubbed in pages:
        site.responses |= LEDGER | {service: stubbed}
        body = await get_page(site, f"{COMPLETIONS_PAGE}{path}")
        index = body.index(f"<strong>{code}:</strong> {meaning}")
        assert (path, f"What to do: {advice}" in body[index : index + 300]) == (path, True)


async def test_staff_number_search_keeps_the_number_out_of_urls_and_the_audit(site: ConsoleRig) -> None:
    response = await site.form(COMPLETIONS_PAGE, COMPLETIONS_PAGE, staff="20001234")
    assert (response.status_code, "lms-17" in response.text, "lms-18" in response.text) == (200, True, True)
    links = [part.partition('"')[0] for part in response.text.split('href="')[1:]]
    assert not any(PERSON in link or "20001234" in link for link in links)
    assert await last_audit_event(site) == ("person-1", "looked up completions", "")
    async with site.site.work.engine.connect() as connection:
        subjects = list(await connection.scalars(select(AUDIT.c.subject)))
    assert not any("20001234" in subject or PERSON in subject for subject in subjects)
    assert "Enter a name or a number" in (await site.form(COMPLETIONS_PAGE, COMPLETIONS_PAGE, staff=" ")).text


async def test_lists_are_paged_and_an_invalid_cursor_gives_404(site: ConsoleRig) -> None:
    items = [ITEM | {"sent": ITEM["sent"] | {"position": index}} for index in range(1, 52)]
    site.responses["confirmations/completions"] = items
    body = await get_page(site, f"{COMPLETIONS_PAGE}/items?state=open")
    assert f"after={FILE}~50" in body.replace("%7E", "~")
    assert "after=" in text_around(await get_page(site, f"{COMPLETIONS_PAGE}/unmatched"), 'rel="next"', 200)
    site.responses["confirmations/completions"] = 422
    await get_page(site, f"{COMPLETIONS_PAGE}/items?after=nonsense", 404)
    await get_page(site, f"{COMPLETIONS_PAGE}/items?state=nonsense", 404)


async def test_overdue_items_use_the_overdue_filter(site: ConsoleRig) -> None:
    site.responses["confirmations/completions"] = []
    site.responses["confirmations/completions?overdue=true"] = [ITEM | {"state": "open", "overdue": True, "code": ""}]
    assert REFERENCE in await get_page(site, f"{COMPLETIONS_PAGE}/items?state=overdue")
    assert REFERENCE not in await get_page(site, f"{COMPLETIONS_PAGE}/items?state=open")


async def test_completion_on_hold_links_to_its_hold(site: ConsoleRig) -> None:
    body = await get_page(site, f"{COMPLETIONS_PAGE}/people/20001234")
    assert 'href="/trusts/991/approvals/holds/esr-completions"' in text_around(body, "Sending it to ESR is on hold.")


# --- actions ---


@pytest.mark.parametrize("decision", ["resend", "withdraw", "settle"])
async def test_decision_is_sent_to_outbound_in_the_users_name(site: ConsoleRig, decision: str) -> None:
    fields = {"decision": decision, "why": "a test", "reference": REFERENCE, "place": "life-1"}
    response = await site.form(HISTORY_PAGE, f"{COMPLETIONS_PAGE}/decide", **fields)
    assert (response.status_code, response.headers["location"]) == (303, HISTORY_PAGE)
    expected_body = {"who": "person-1", "why": "a test", "decision": decision, "reference": REFERENCE}
    assert site.posted == [("outbound/completion-decisions", expected_body)]
    assert "Done" in await get_page(site, HISTORY_PAGE)


async def test_decisions_by_code_file_or_person_return_to_their_page(site: ConsoleRig) -> None:
    code = await site.form(
        COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="mended", code="B201", place="resend"
    )
    assert code.headers["location"].startswith(f"{COMPLETIONS_PAGE}/items?state=rejected&code=B201")
    file = await site.form(
        COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="lost", file=FILE, place="resend"
    )
    assert file.headers["location"] == f"{COMPLETIONS_PAGE}/files/{FILE}"
    selector = {"person_id": PERSON, "key": "lms-18", "place": "life-2"}
    person = await site.form(
        COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="withdraw", why="not theirs", **selector
    )
    assert (person.status_code, "It has been withdrawn." in person.text) == (200, True)
    assert [fields["decision"] for _, fields in site.posted] == ["resend", "resend", "withdraw"]
    assert site.posted[-1][1].keys() == {"who", "why", "decision", "person_id", "key"}


@pytest.mark.parametrize("selector", [{"code": "B201"}, {"file": FILE}])
async def test_resending_several_says_how_many(site: ConsoleRig, selector: dict[str, str]) -> None:
    site.responses["POST outbound/completion-decisions"] = {"decision": "resend", "completions": 1200}
    resent = await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="lost", **selector)
    assert "1,200 completions will be sent again in the next file" in await site.read_done(resent)


async def test_refused_decision_shows_the_services_message_on_the_form_page(site: ConsoleRig) -> None:
    site.responses["POST outbound/completion-decisions"] = "nothing is to be sent again: ESR loaded it"
    for selector in (
        {"reference": REFERENCE},
        {"file": FILE},
        {"code": "B201"},
        {"person_id": PERSON, "key": "lms-17"},
    ):
        response = await site.form(
            COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="a test", place="life-1", **selector
        )
        assert (selector, response.status_code) == (selector, 409)
        assert "Nothing is to be sent again: ESR loaded it" in response.text


async def test_form_without_a_reason_or_choice_calls_no_service(site: ConsoleRig) -> None:
    for fields in ({"decision": "resend", "why": " "}, {"why": "a test"}, {"decision": "nonsense", "why": "a test"}):
        response = await site.form(
            HISTORY_PAGE, f"{COMPLETIONS_PAGE}/decide", reference=REFERENCE, place="life-1", **fields
        )
        assert (response.status_code, "There is a problem" in response.text) == (422, True)
    assert (
        await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="a test")
    ).status_code == 422
    assert (await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="")).status_code == 422
    assert (
        await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="a test", day="yesterday")
    ).status_code == 422
    assert site.posted == []


async def test_unanswered_action_is_reported_as_possibly_completed(site: ConsoleRig) -> None:
    site.responses["POST outbound/completion-decisions"] = 504
    response = await site.form(
        HISTORY_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="a test", reference=REFERENCE
    )
    assert (response.status_code, "The action may have been completed, so check before" in response.text) == (503, True)
    assert ("991", "person-1", "completions: resend (no answer)", "", "a test") in await site.audit_events()


async def test_a_file_is_written_now_or_for_a_day_that_missed_it(site: ConsoleRig) -> None:
    now = await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="before the holiday")
    day = await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="the night failed", day="2026-03-03")
    assert [result.headers["location"] for result in (now, day)] == [COMPLETIONS_PAGE] * 2
    assert [fields.get("day") for _, fields in site.posted] == [None, "2026-03-03"]
    site.responses["POST outbound/completion-files"] = {"completions": 0}
    nothing = await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="a test")
    assert "There was nothing to send, so no file was created." in await get_page(site, nothing.headers["location"])


async def test_offered_decisions_are_those_of_the_status(site: ConsoleRig) -> None:
    def offered(body: str) -> list[str]:
        return [part.partition('"')[0] for part in body.split('type="radio" value="')[1:]]

    assert offered(await get_page(site, HISTORY_PAGE)) == ["resend", "withdraw", "settle"]
    confirmed = HISTORY | {"now": {"verdict": "yes", "state": "confirmed", "actions": ["withdraw"]}}
    site.responses["confirmations/completions/ledger"] = {"completions": [confirmed], "next": ""}
    assert offered(await get_page(site, HISTORY_PAGE)) == ["withdraw"]
    site.responses["outbound/decisions"] = 503
    assert "The outbound service did not respond" in await get_page(site, HISTORY_PAGE)
    site.browser.cookies.clear()
    await site.sign_in("learning manager")
    assert offered(await get_page(site, HISTORY_PAGE)) == []


# --- with the real services ---


async def test_pages_work_against_the_real_services(serve: Serve, site: ConsoleRig) -> None:
    async with serve("confirmations") as confirmations, serve("outbound") as outbound, serve("people") as people:
        use_real_services(site, confirmations=confirmations.relayed, outbound=outbound.relayed, people=people.relayed)
        for page in ("", "/items", "/items?state=overdue", "/refused", "/unmatched", "/files"):
            await get_page(site, f"{COMPLETIONS_PAGE}{page}")
        for page in (f"/files/{FILE}", f"/references/{REFERENCE}", "/items?after=x", "/files?after=x"):
            await get_page(site, f"{COMPLETIONS_PAGE}{page}", 404)
        search_result = await site.form(COMPLETIONS_PAGE, COMPLETIONS_PAGE, staff=PERSON)
        assert (search_result.status_code, "No one at this trust has this name" in search_result.text) == (
            422,
            True,
        )
        wrong = await site.form(
            COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/decide", decision="resend", why="a test", code="B201", place="resend"
        )
        assert (wrong.status_code, "There is nothing to resend" in wrong.text) == (409, True)
        written = await site.form(COMPLETIONS_PAGE, f"{COMPLETIONS_PAGE}/write", why="a test")
        assert "nothing to send" in await site.read_done(written)


async def test_file_without_a_summary_is_answered_by_its_records(site: ConsoleRig) -> None:
    answered = SENT_FILE | {"answers": [], "confirmed": 4, "open": 0, "named": []}
    site.responses["confirmations/completions/files"] = {"files": [answered], "next": ""}
    assert ">Received<" in await get_page(site, f"{COMPLETIONS_PAGE}/files")
    assert "ESR has answered every record" in await get_page(site, f"{COMPLETIONS_PAGE}/files/{FILE}")


async def test_text_from_esr_is_linked_and_shown_only_for_an_audited_reason(site: ConsoleRig) -> None:
    place, page = {"file": CMC, "line": 3, "text": "***"}, f"{COMPLETIONS_PAGE}/text?file={CMC}&line=3"
    history = HISTORY | {"items": [HISTORY["items"][0] | {"answers": [ANSWER | place]}]}
    site.responses |= {
        "confirmations/completions": [ITEM | {"text": "***"}],
        "confirmations/completions/ledger": {"completions": [history], "next": ""},
        "confirmations/completions/refused": [REFUSED | {"texts": [place | {"number": 2, "references": [REFERENCE]}]}],
        "confirmations/completions/unmatched": {"unmatched": [ANOMALY | place], "next": ""},
        "confirmations/completions/text": place | {"text": "<b>Sampleton</b> has left"},
    }
    for name in ("items", "refused", "unmatched", f"files/{FILE}", f"references/{REFERENCE}"):
        assert page.replace("&", "&amp;") in await get_page(site, f"{COMPLETIONS_PAGE}/{name}")
    await get_page(site, f"{page}x", 404)
    assert "Sampleton" not in await get_page(site, page) + (await site.form(page, page, why="")).text
    assert "&lt;b&gt;Sampleton" in (await site.form(page, page, why="ticket 12")).text
    assert (await last_audit_event(site))[1:] == ("revealed", "ticket 12")
    await site.sign_in("viewer")
    await get_page(site, page, 403)
    await get_page(site, f"{COMPLETIONS_PAGE}/items", 403)
