"""Finds the calls of every page, by following links and filling in forms as someone who has every role."""

from collections import Counter
from dataclasses import dataclass, field
from html.parser import HTMLParser
from urllib.parse import parse_qsl, urlsplit

from starlette.routing import compile_path

from services.console.web.app import PAGES as ALL_PAGES
from services.console.web.context import SEARCH_PARAMETER
from shared.contracts.rights import Right
from tests.e2e.privacy.calls import EVERY_ROLE, Call, read_response
from tests.e2e.privacy.marked_trust import VPD
from tests.e2e.privacy.values import PERSON_PARAMETERS

PAGES = {f"{method} {path}": page for (method, path), page in ALL_PAGES.items() if isinstance(page.right, Right)}

_BASE = "/trusts/{vpd}"
_PATTERNS = {name: compile_path(name.partition(" ")[2])[0] for name in PAGES}
_VIEWING_FORMS = {
    f"POST {_BASE}/{path}"
    for path in (
        *("audit", "people", "person", "person/file", "erasure", "erasure/preview", "reconciliation"),
        *("dead-letters", "dead-letters/{letter}/reveal", "completions", "completions/text"),
        *("duplicates", "duplicates/pair", "duplicates/reveal", "approvals/holds/{hold}/more", "plan/download"),
        *("matches", "matches/{person}/reveal", "matches/spreadsheet/download"),
    )
}
"""Any other form is an action."""
_VIEW_SELECTORS = ("view", "list", "kind", "state", "format", "cause", "status", "task", "owner", "as", "decision")
_MAX_ALIKE = 4
"""How many addresses of one page are opened that differ only in whom or what they are about."""


@dataclass
class Form:
    action: str
    fields: dict[str, str] = field(default_factory=dict)
    typed: list[str] = field(default_factory=list)
    buttons: list[dict[str, str]] = field(default_factory=list)
    has_file: bool = False


class PageReader(HTMLParser):
    """Collects a page's links, and its posted forms with the first choice of each field."""

    def __init__(self, text):
        super().__init__()
        self.links, self.forms, self._form, self._select = [], [], Form(""), ""
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        given = dict(attrs)
        name, value, form = given.get("name"), given.get("value") or "", self._form
        if tag == "a" and given.get("href", "").startswith("/trusts/"):
            self.links.append(given["href"].partition("#")[0])
        elif tag == "form":
            self._form = Form(given.get("action", "").partition("#")[0])
            self.forms += [self._form] if given.get("method") == "post" and form is not self._form else []
        elif tag == "select":
            self._select = name
        elif tag == "option" and value:
            form.fields.setdefault(self._select, value)
        elif tag == "button":
            form.buttons.append({name: value} if name else {})
        elif given.get("type") == "file":
            form.has_file = True
        elif name and tag in ("input", "textarea") and name != "csrf":
            form.fields.setdefault(name, value)
            form.typed += [name] if given.get("type", "text") in ("text", "search") else []


def find_page(method, url):
    path = urlsplit(url).path
    return next((name for name, pattern in _PATTERNS.items() if name.startswith(method) and pattern.match(path)), None)


class Explorer:
    """Opens the views as it finds them, and keeps the actions for later."""

    def __init__(self, site, log, values, is_wanted):
        self._site, self._log, self._values, self._is_wanted = site, log, values, is_wanted
        self._browsers, self._seen, self._alike = {}, set(), Counter()
        self._last_page = ""
        self.calls = []

    async def explore(self, other_urls):
        """Return the calls. ``other_urls`` are for pages that nothing in the story links to."""
        for name in PAGES:
            if name.startswith("GET") and name.count("{") == 1:
                self._add("GET", name.removeprefix("GET ").format(vpd=VPD))
        for url in other_urls:
            self._add("GET", url)
        for call in self.calls:  # grows
            if call.is_view:
                await self._log.send(call, EVERY_ROLE)
                self._follow(PageReader(self._last_page))
        found = {call.name for call in self.calls}
        for name in PAGES.keys() - found:
            if name.startswith("POST"):
                self._add("POST", self._guess_url(name), {"why": "a test", "state": "open"})
        return self.calls

    def _guess_url(self, name):
        """Return the address of a form that no page offers now, from that of the nearest page above it."""
        path, rest = name.removeprefix("POST "), ""
        while path.count("{") > 1:
            if urls := [call.request.split()[0] for call in self.calls if call.name == f"GET {path}"]:
                return urlsplit(urls[0]).path + rest
            path, _, last = path.rpartition("/")
            rest = f"/{'1' if '{' in last else last}{rest}"
        return path.format(vpd=VPD) + rest

    def _follow(self, page):
        for url in page.links:
            self._add("GET", url)
            if find_page("GET", url) == f"GET {_BASE}/people/{{person}}":
                # Only a completion that was never sent links to all of a person's, and the story has none.
                self._add("GET", url.replace("/people/", "/completions/people/"))
        for form in page.forms:
            name = find_page("POST", form.action)
            people = [key for key in form.typed if key in (*PERSON_PARAMETERS, "number")]
            fields = form.fields | ({"why": "a test"} if "why" in form.fields else {})
            for button in form.buttons if name else ():
                if not people:
                    self._add("POST", form.action, fields | button, has_file=form.has_file)
                for asked in self._values.list_questions(name, is_view=name in _VIEWING_FORMS) if people else ():
                    self._add("POST", form.action, fields | button | {people[0]: asked.text}, question=asked)

    def _add(self, method, url, fields=None, *, question=None, has_file=False):
        name, request = find_page(method, url), f"{url} {fields or ''}"
        if not name or request in self._seen or not self._is_wanted(name):
            return
        self._seen.add(request)
        is_view = method == "GET" or name in _VIEWING_FORMS
        parameters = [*parse_qsl(urlsplit(url).query), *(fields or {}).items()]
        selected = frozenset((key, value) for key, value in parameters if key in _VIEW_SELECTORS)
        kind = name, question, bool(parameters), selected
        self._alike[kind] += 1
        is_about_one_thing = name.count("{") > 1 or bool(fields)
        if self._alike[kind] > (_MAX_ALIKE if is_view and is_about_one_thing and not question else 1):
            return

        async def send(role):
            self._last_page = ""
            if role not in self._browsers:
                self._browsers[role] = await self._site.sign_in(role)
            browser, csrf = self._browsers[role]
            data = None if method == "GET" else fields | {"csrf": csrf}
            files = {"file": ("a-file.csv", b"Person ID,LMS ID,Decision\n1,,new\n")} if has_file else None
            response = await browser.request(method, url, data=data, files=files)
            if f"?{SEARCH_PARAMETER}=" in response.headers.get("location", ""):
                response = await browser.get(response.headers["location"])
            self._last_page = response.text if "html" in response.headers.get("content-type", "") else ""
            return read_response(response)

        self.calls.append(Call(name, request, send, is_view, question))
