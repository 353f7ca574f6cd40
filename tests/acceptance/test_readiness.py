"""A readiness report reads a site whose accounts are not linked, and leaves it as it was."""

import json

from tests.acceptance.established import read_person
from tests.support.acceptance.training import set_up_trained_people
from tests.support.cli import run_cli

FIRE_NAME = "NHS|CSTF|Fire Safety - 2 Years|"


def list_connection_options(settings):
    options = [f"--lms={settings['driver'].removesuffix('-plugin')}", f"--lms-url={settings['url']}"]
    if client := settings.get("graphql"):
        return [*options, f"--client-id={client['client_id']}", f"--lms-secret-file={client['client_secret_file']}"]
    return [*options, f"--lms-secret-file={settings['token_file']}"]


def test_readiness_by_connection_finds_one_sided_training_and_changes_nothing(trust, tmp_path):
    people = [read_person(trust, person) for person in set_up_trained_people(trust, *[trust.ago(100)] * 3)]
    staff, competences = ["Employee Number,Last Name,First Name"], ["Employee Number,Competence Name,Date Achieved"]
    for person, days_ago in zip(people, (10, 100, 900), strict=True):
        staff.append("{employee_number},{last_name},{first_name}".format_map(person))
        competences.append(f"{person['employee_number']},{FIRE_NAME},{trust.ago(days_ago)}")
    folder, options = tmp_path / "report", list_connection_options(trust.lms.lms_settings)
    folder.mkdir()
    (folder / "mappings.yaml").write_text(f"mappings: [{{competence: '{FIRE_NAME}', certification: FIRE}}]")
    for name, lines in (("staff", staff), ("competences", competences)):
        (folder / f"{name}.csv").write_text("\n".join([*lines, ""]), "utf-8")
        options.append(f"--{name}={folder / name}.csv")
    before = trust.lms.checksum()

    result = run_cli(
        "go-live", "readiness", folder, *options, "--json", env={"ESRBRIDGE_NOW": trust.clock.now().isoformat()}
    )

    figures = json.loads(result.stdout)["figures"]
    assert [figures[key] for key in ("matched_accounts", "training_only_in_esr", "training_only_in_lms")] == [3, 1, 1]
    assert figures["open_accounts_of_leavers"] is None
    assert trust.lms.checksum() == before
