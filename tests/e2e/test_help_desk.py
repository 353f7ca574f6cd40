"""The help desk's pages on real services: why training is missing, a manager's limits, and each role's links."""

import html
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

import httpx2
import pytest

from services.console.web.access.demo import ACCOUNTS
from tests.e2e.help_desk_trust import PASSWORD, VPD, load_help_desk_trust, serve_help_desk_trust
from tests.support.waiting import TIMEOUT_SECONDS

PEOPLE = f"/trusts/{VPD}/people"
FIRE, RESUSCITATION, CONFLICT = "Fire safety", "Resuscitation, level 2", "Conflict resolution"


@pytest.fixture(scope="module")
def url(copy_loaded_trust, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    folder = copy_loaded_trust(load_help_desk_trust, tmp_path_factory.mktemp("help-desk"))
    with serve_help_desk_trust(folder) as served:
        yield served.url


@contextmanager
def sign_in(url: str, account: str) -> Iterator[httpx2.Client]:
    with httpx2.Client(base_url=url, trust_env=False, timeout=TIMEOUT_SECONDS, follow_redirects=True) as client:
        submit(client, "/sign-in", account=account, password=PASSWORD).raise_for_status()
        yield client


@pytest.fixture(scope="module")
def help_desk(url: str) -> Iterator[httpx2.Client]:
    with sign_in(url, "help-desk") as client:
        yield client


def submit(client: httpx2.Client, path: str, **fields: str) -> httpx2.Response:
    csrf = re.findall(r'name="csrf" value="([^"]+)"', client.get(path).text)[0]
    return client.post(path, data={"csrf": csrf, **fields})


def to_text(markup: str) -> str:
    visible = re.sub(r'<span class="nhsuk-(table-responsive__heading|u-visually-hidden)".*?</span>', "", markup)
    return " ".join(html.unescape(re.sub(r"<[^>]+>", " ", visible)).split())


def read_subject(page: str, title: str) -> str:
    """Return the text of a subject's row and of its reasons."""
    rows = re.findall(r'role="rowheader">(.*?)(?=<th |</table>)', page, re.DOTALL)
    [row] = [text for text in map(to_text, rows) if text.startswith(title)]
    return row.removeprefix(title).strip()


def search(client: httpx2.Client, text: str) -> dict[str, str]:
    """Return the name of each result by its link."""
    page = submit(client, PEOPLE, text=text).raise_for_status().text
    return {link: html.unescape(name) for link, name in re.findall(r'rowheader"><a href="([^"]+)">([^<]+)', page)}


@pytest.mark.parametrize(
    ("person", "subject", "expected"),
    [
        (1, FIRE, r"Valid Yes Yes ESR 1 June 2027$"),
        (1, RESUSCITATION, r"Missing No No They have Resuscitation - Level 1 - 1 Year, which is not the level"),
        (1, CONFLICT, r"Valid Yes No ESR 1 September 2028 ESR has it, but the LMS refused it .*Ask the learning team"),
        (1, "Medical Gases", r"years\) Valid Yes As evidence ESR .* not mapped .*Ask the learning team\.$"),
        (2, FIRE, r"Missing No No A record of this training arrived, but could not be loaded: .*\(R103\)"),
        (2, CONFLICT, r"Missing No No Neither ESR nor the LMS has reported this training\.$"),
        (3, FIRE, r"Expired Yes .* It expired on 1 June 2025"),
        (4, FIRE, r"Missing Yes As evidence Earlier employer .* 1 September 2024 .*rules do not accept it"),
        (5, FIRE, r"Missing No .* 1 June 2025 was deleted in ESR"),
        (6, FIRE, r"Missing No No They completed FIRE-NEW in the LMS, which may be this training but is not mapped"),
        (7, FIRE, r"Valid Sent Yes LMS 2 March 2028 It was sent to ESR, which has not confirmed it yet"),
        (8, FIRE, r"Missing No No The training is recorded under another ESR record"),
        (10, "Fire Safety", r"Valid Yes No .* no open account\. ESR shows that they left on 31 December 2025"),
        (11, FIRE, r"Missing Yes No .* waiting for ESR to send the definition"),
        (12, FIRE, r"Valid Yes Yes ESR 1 June 2027$"),
        (13, FIRE, r"Valid Yes Yes ESR 1 June 2027$"),
        (14, FIRE, r"Valid Yes Yes ESR 1 May 2027$"),
        (16, RESUSCITATION, r"Expired .* It expires on 25 March 2026, before their first day"),
        (17, "Evacuation", r"Due soon .* The first part to expire is Medical Gases"),
    ],
)
def test_a_subject_shows_where_its_training_is_and_why(
    help_desk: httpx2.Client, person: int, subject: str, expected: str
) -> None:
    row = read_subject(help_desk.get(f"{PEOPLE}/{person}").raise_for_status().text, subject)
    assert re.search(expected, row), row


def test_the_page_says_who_someone_is_and_whether_they_can_log_in(help_desk: httpx2.Client) -> None:
    [link] = search(help_desk, "sian obrein")
    page = help_desk.get(link).text
    for expected in ("previously Maidenly", "Staff Nurse, Ward 7", "manager Fay Failedrow", "Can sign in"):
        assert expected in to_text(page)
    assert not re.search("QQ0|1980|Subject access", page)
    assert "Cannot sign in" in help_desk.get(f"{PEOPLE}/10").text


def test_someone_whose_first_record_is_dated_ahead_is_found(help_desk: httpx2.Client) -> None:
    [link] = search(help_desk, "Futureson")
    page = to_text(help_desk.get(link).text)
    assert "Starts 13 April 2026" in page
    assert "account is created on their first day" in page


def test_someone_who_still_works_in_a_second_post_is_not_absent(help_desk: httpx2.Client) -> None:
    page = help_desk.get(f"{PEOPLE}/17").text
    assert ("(absent)" in page, "On long-term absence" in page) == (True, False)


def test_a_manager_finds_and_opens_only_their_own_people(url: str, help_desk: httpx2.Client) -> None:
    [link] = search(help_desk, "Expiredby")
    with sign_in(url, "manager") as manager:
        assert list(search(manager, "Failedrow").values()) == ["Fay Failedrow"]  # in a ward of their division
        assert search(manager, "Expiredby") == search(manager, "20000003") == {}
        paths = (link, f"{link}/record", f"{PEOPLE}/3", f"{PEOPLE}/404", f"{PEOPLE}/{'0' * 32}", f"{PEOPLE}/%00")
        responses = [manager.get(path) for path in paths]
    assert {(response.status_code, response.text) for response in responses} == {(404, responses[0].text)}


def test_searches_and_views_are_audited_without_names(url: str) -> None:
    with sign_in(url, "learning-manager") as client:
        [link] = search(client, "Sentwell")
        client.get(link).raise_for_status()
    with sign_in(url, "auditor") as auditor:
        trail = auditor.get(f"/trusts/{VPD}/audit/download", params={"who": "demo:learning-manager"}).text
    assert "searched for people" in trail
    assert f"viewed a person's training,{link.rpartition('/')[2]}" in trail
    assert "sentwell" not in (trail + link).casefold()


@pytest.mark.sweep(3)
@pytest.mark.parametrize("account", [name for name, roles in ACCOUNTS.items() if len(roles) == 1])
def test_no_page_shows_a_link_that_the_role_cannot_follow(url: str, account: str) -> None:
    with sign_in(url, account) as client:
        pending = [("/", "the start")]
        if client.get(PEOPLE).is_success:
            pending += [(link, "a search") for name in ("OBrien", "Failedrow", "Doubleton", "Sentwell", "Parkedale")
                        for link in search(client, name)]  # fmt: skip
        seen, kinds = {path for path, _ in pending}, Counter[str]()
        while pending:
            path, source = pending.pop()
            response = client.get(path)
            assert (source, path, response.status_code) == (source, path, 200)
            is_page = response.headers["content-type"].startswith("text/html")
            assert not is_page or response.text.count('<a class="nhsuk-header__navigation-link"') <= 8
            targets = re.findall(
                r'<a [^>]*href="(/[^"#]*)|<form [^>]*action="(/trusts[^"]*)" method="get"', response.text
            )
            for link in sorted({html.unescape("".join(target)) for target in targets} - seen) if is_page else ():
                seen.add(link)
                kind = re.sub(r"(?<=/)[^/?]*\d[^/?]*|(?<==)[^&]*", "", link)
                kinds[kind] += 1
                # Rights belong to routes, so one page of each kind is enough. A manager's also depend on the person.
                if kinds[kind] == 1 or (account == "manager" and re.fullmatch(rf"{PEOPLE}/\w+", link)):
                    pending.append((link, path))
    assert len(seen) > 3


def test_a_manager_can_open_every_starter_in_their_list(url: str) -> None:
    with sign_in(url, "manager") as manager:
        page = manager.get(f"/trusts/{VPD}/starters").text
        statuses = {
            name: manager.get(link).status_code for link, name in re.findall(f'"({PEOPLE}/\\w+)">([^<]+)', page)
        }
    assert statuses == {"Eve Startley": 200, "Fred Futureson": 200}
