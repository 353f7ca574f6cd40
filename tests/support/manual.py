"""Runs the manual's own shell commands."""

import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

from sqlalchemy.engine import make_url

from esrbridge.local.wheel import programs_for
from tests.support.databases import execute_sql

DOCS = Path(__file__).parents[2] / "docs"


def read_commands(page, heading):
    """Return the first block of shell commands below a heading."""
    section = (DOCS / page).read_text("utf-8").split(f"{heading}\n", 1)[1]
    return textwrap.dedent(re.search(r"^ *```sh\n(.*?)^ *```", section, re.MULTILINE | re.DOTALL)[1])


def run_shell(commands, folder, *, succeeds=True, **settings):
    """Run commands with PostgreSQL's programs and ``esrbridge`` on the path; return what they wrote to stderr."""
    path = os.pathsep.join([str(programs_for(folder)), str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = os.environ | {"PATH": path} | settings
    result = subprocess.run(
        ["bash", "-euc", commands], check=False, cwd=folder, env=environment, capture_output=True, text=True
    )
    assert (result.returncode == 0) == succeeds, result.stderr
    return result.stderr


def create_owned_database(server_url, name):
    """Create a database as deploy/helm/examples/postgresql.yaml does, and return the URL of its owner."""
    execute_sql(
        server_url,
        "DO $$ BEGIN CREATE ROLE esrbridge LOGIN CREATEROLE PASSWORD 'owner'; "
        "EXCEPTION WHEN duplicate_object THEN END $$",
        f"CREATE DATABASE {name} OWNER esrbridge",
    )
    url = make_url(server_url).set(username="esrbridge", password="owner", database=name)
    return url.render_as_string(hide_password=False)
