"""Someone who uses the login pages of a real Totara or Moodle site. The forms work without scripts."""

import html
import re

import httpx2

CHANGE_PASSWORD = "/login/change_password.php"


class WebUser:
    """Keeps its cookies, as a browser does."""

    def __init__(self, site) -> None:
        self._url = site.lms_settings["url"]
        self._cookies = httpx2.Cookies()

    def sign_in(self, username: str, password: str, *, is_remembered: bool = False) -> bool:
        remember = {"rememberusernamechecked": "1"} if is_remembered else {}
        self._submit("/login/index.php", username=username, password=password, **remember)
        return self.is_signed_in()

    def is_signed_in(self) -> bool:
        """Ask for the one page that also opens while a first password has yet to be changed."""
        return 'name="newpassword1"' in self.open(CHANGE_PASSWORD)

    def change_password(self, old: str, new: str) -> None:
        self._submit(CHANGE_PASSWORD, password=old, newpassword1=new, newpassword2=new)

    def ask_for_reset(self, username: str) -> None:
        self._submit("/login/forgot_password.php", username=username)

    def can_reset(self, link: str) -> bool:
        return 'name="password2"' in self.open(link)

    def ask_for_address(self, account, address: str) -> None:
        """Edit the profile. The site e-mails the new address a link that confirms it."""
        names = {"firstname": account.first_name, "lastname": account.last_name}
        self._submit(f"/user/edit.php?id={account.id}", email=address, **names)

    def open(self, page: str) -> str:
        return self._request("GET", page)

    def _submit(self, page: str, **values: str) -> None:
        hidden = {}
        for tag in re.findall(r'<input[^>]*type="hidden"[^>]*>', self.open(page)):
            attributes = dict(re.findall(r'(\w+)="([^"]*)"', tag))
            hidden[attributes.get("name", "")] = html.unescape(attributes.get("value", ""))
        self._request("POST", page, hidden | values)

    def _request(self, method: str, page: str, form: dict[str, str] | None = None) -> str:
        with httpx2.Client(base_url=self._url, cookies=self._cookies.jar, follow_redirects=True, timeout=90) as client:
            return client.request(method, page, data=form).raise_for_status().text
