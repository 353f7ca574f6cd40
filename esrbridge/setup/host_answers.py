"""The questions that ``esrbridge init --host`` asks once, when it creates the folder."""

import getpass
import os
import re
from dataclasses import dataclass, field

from pydantic import TypeAdapter, ValidationError

from esrbridge.setup.answers import Interviewer, Parser, parse_port, require_text
from shared.config.console import Issuer, SecureUrl
from shared.config.notifications import EmailAddress


@dataclass(slots=True)
class HostAnswers:
    """Who runs the bridge, how people sign in and where alerts go. An empty value is left until later."""

    operator: str
    address: str = ""
    issuer: str = ""
    client_id: str = ""
    client_secret: str = field(default="", repr=False)
    group: str = ""
    mail_host: str = ""
    mail_port: int = 587
    mail_user: str = ""
    mail_password: str = field(default="", repr=False)
    sender: str = ""
    recipient: str = ""


def ask_about_host(interviewer: Interviewer) -> HostAnswers:
    """Ask the questions. Without a terminal, sign-in and mail are left until later."""
    host = HostAnswers(interviewer.ask("Your name, for your token and the audit trail", _parse_name, _guess_name()))
    hint = "enter an address that starts with https://, such as https://bridge.host.example"
    parse = _accept_type(TypeAdapter(SecureUrl), hint)
    host.address = interviewer.ask("The console's public address (empty: later)", _or_empty(parse), "")
    if host.address:
        _ask_about_sign_in(interviewer, host)
    host.mail_host = interviewer.ask("The mail server for alerts (empty: later)", _or_empty(_parse_host_name), "")
    if host.mail_host:
        _ask_about_mail(interviewer, host)
    return host


def _ask_about_sign_in(interviewer: Interviewer, host: HostAnswers) -> None:
    hint = "enter the address, starting with https://, that the provider gives as its issuer"
    parse = _accept_type(TypeAdapter(Issuer), hint)
    host.issuer = interviewer.ask("The OpenID Connect issuer for sign-in (empty: later)", _or_empty(parse), "")
    if host.issuer:
        host.client_id = interviewer.ask("The console's client ID there", require_text)
        host.client_secret = interviewer.ask_secret("Its client secret")
        host.group = interviewer.ask("Your team's group there", require_text)


def _ask_about_mail(interviewer: Interviewer, host: HostAnswers) -> None:
    host.mail_port = interviewer.ask("Its port", parse_port, str(host.mail_port)) or host.mail_port
    host.mail_user = interviewer.ask("The login there (empty: none)", str, "")
    if host.mail_user:
        host.mail_password = interviewer.ask_secret("Its password")
    parse = _accept_type(TypeAdapter(EmailAddress), "enter one e-mail address")
    host.sender = interviewer.ask("The address that alerts come from", parse)
    host.recipient = interviewer.ask("Your team's address", parse)


def _guess_name() -> str:
    login = os.environ.get("SUDO_USER") or getpass.getuser()
    return re.sub(r"[^a-z0-9]+", "-", login.lower()).strip("-")[:60] or "operator"


def _parse_name(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9][a-z0-9-]{0,60}", text):
        raise ValueError("enter lower-case letters, digits and dashes, such as sam-jones")
    return text


def _parse_host_name(text: str) -> str:
    if not re.fullmatch(r"[\w.-]+", text):
        raise ValueError("enter a host name alone, such as smtp.host.example")
    return text


def _accept_type(adapter: TypeAdapter[str], hint: str) -> Parser:
    def parse(text: str) -> object:
        try:
            return adapter.validate_python(text)
        except ValidationError:
            raise ValueError(hint) from None

    return parse


def _or_empty(parse: Parser) -> Parser:
    return lambda text: parse(text) if text else ""
