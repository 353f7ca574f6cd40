"""A real LDAP directory: OpenLDAP's slapd on a local port, with test people."""

import signal
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from esrbridge.local.processes import free_ports
from shared.config.accounts import DirectorySettings
from tests.support.prerequisites import require_program
from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

BASE = "ou=people,dc=trust,dc=example"
BIND = "cn=reader,dc=trust,dc=example"
PASSWORD = "canary-directory-4711"
NON_LOCAL_ADDRESS = "127.0.0.2"
"""A loopback address that the bridge treats as remote, so the plain port requires StartTLS."""

_CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
{schema}
pidfile {folder}/slapd.pid
argsfile {folder}/slapd.args
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload retcode
TLSCertificateFile {certificate}
TLSCertificateKeyFile {certificate}
database mdb
maxsize 10485760
suffix "dc=trust,dc=example"
rootdn "{bind}"
rootpw {password}
directory {folder}/data
index objectClass eq
access to * by users read by anonymous auth
sizelimit 1
overlay retcode
retcode-parent "ou=results,dc=trust,dc=example"
retcode-item "cn=time-limit" 0x03
"""

TIME_LIMIT_BASE = "cn=time-limit,ou=results,dc=trust,dc=example"
"""A search below it ends with timeLimitExceeded. Every login but ``BIND`` has a size limit of one entry."""

ACTIVE_DIRECTORY_SCHEMA = (
    "attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )"
)


@dataclass(slots=True)
class DirectoryServer:
    """A running directory server."""

    process: "subprocess.Popen[bytes]"
    plain_port: int
    secured_port: int
    certificate: Path
    password_file: Path

    def settings(self, **overrides: object) -> DirectorySettings:
        """Settings that reach it over TLS."""
        defaults = {
            "url": f"ldaps://localhost:{self.secured_port}",
            "base": BASE,
            "bind": BIND,
            "password_file": self.password_file,
            "ca_file": self.certificate,
            "timeout_seconds": 5,
        }
        return DirectorySettings.model_validate(defaults | overrides)


@contextmanager
def directory_server(
    folder: Path, certificate: Path, people: Mapping[str, str], *, schema: str = "", ldif: str = ""
) -> Iterator[DirectoryServer]:
    """Serve a directory of these people: user name (``uid``) to employee number. ``certificate``: PEM with its key."""
    slapd, slapadd = require_program("slapd", "slapd"), require_program("slapadd", "slapd")
    (folder / "data").mkdir(parents=True)
    config = folder / "slapd.conf"
    config.write_text(
        _CONFIG.format(folder=folder, bind=BIND, password=PASSWORD, certificate=certificate, schema=schema)
    )
    entries = folder / "people.ldif"
    entries.write_text(_entries(people) + "\n" + ldif)
    subprocess.run([slapadd, "-f", config, "-l", entries], check=True, capture_output=True)
    secret = folder / "password"
    secret.write_text(PASSWORD)
    plain, secured = free_ports(2)
    addresses = f"ldap://127.0.0.1:{plain} ldap://{NON_LOCAL_ADDRESS}:{plain} ldaps://127.0.0.1:{secured}"
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen([slapd, "-d", "0", "-f", config, "-h", addresses], stdout=log, stderr=log)
    server = DirectoryServer(process, plain, secured, certificate, secret)
    try:
        for port in (plain, secured):
            wait_for_port(port, explain=(folder / "log").read_text)
        yield server
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait(TIMEOUT_SECONDS)


def _entries(people: Mapping[str, str]) -> str:
    lines = [
        "dn: dc=trust,dc=example\nobjectClass: dcObject\nobjectClass: organization\no: Trust\ndc: trust\n",
        f"dn: {BASE}\nobjectClass: organizationalUnit\nou: people\n",
    ]
    lines += [
        f"dn: uid={uid},{BASE}\nobjectClass: inetOrgPerson\nuid: {uid}\ncn: Invented {uid}\nsn: Invented\n"
        f"employeeNumber: {number}\nmail: {uid}@trust.example\n"
        for uid, number in people.items()
    ]
    return "\n".join(lines)
