"""What a host does after ``esrbridge init --host``."""

import shlex
from collections.abc import Iterator

from esrbridge.folder import CONFIG
from esrbridge.settings.validation import validate_settings
from esrbridge.setup.host_commands import ComposeCommands, HostCommands, SystemdCommands
from esrbridge.setup.host_files import CONTAINER_USER, can_give_to_containers
from esrbridge.setup.host_folder import AddedTrusts
from esrbridge.setup.pilot import Pilot
from shared.config.named_files import FileKind
from shared.formats.parsing.yaml_reader import read_yaml


def describe_result(added: AddedTrusts, pilot: Pilot | None) -> Iterator[str]:
    """Yield the lines that say what was written and what comes next."""
    folder = added.folder
    if added.token_file:
        yield f"Wrote {folder.path / CONFIG}. Your token is in {folder.path / added.token_file}."
    for trust in added.trusts:
        yield f"Wrote {folder.locate_trust(trust.vpd, is_waiting=added.is_waiting)}."
        for name, origin in trust.origins.items():
            if origin != (folder.path / name).absolute():
                yield f"  Copied {origin} to {name}."
    yield "Next:"
    steps = [*_list_repairs(added), *(pilot.left_out if pilot else ())]
    commands = SystemdCommands(folder) if folder.is_plain else ComposeCommands(folder)
    if folder.is_new:
        steps += commands.list_preparations()
    if pilot and added.is_waiting:
        steps += _list_move_steps(added, pilot, commands)
    else:
        steps += _list_start_steps(added, commands)
    yield from (f"  {step}" for step in steps)


def _list_repairs(added: AddedTrusts) -> Iterator[str]:
    folder = added.folder
    for name in added.missing:
        yield f"Save the missing secret in {folder.path / name}"
    if not added.is_waiting:
        _, errors = validate_settings(folder.path / CONFIG, secrets=False)
        yield from (f"Correct {error}" for error in errors)
    if folder.is_new and not folder.is_plain and not can_give_to_containers():
        yield "Without containers, start again with --systemd: see docs/hosting/systemd.md"
        secrets, data = (shlex.quote(str(path)) for path in (folder.path / FileKind.SECRET, folder.data))
        owner = f"-o {CONTAINER_USER} -g {CONTAINER_USER}"
        yield f"For Compose, run as root: chgrp -R {CONTAINER_USER} {secrets} && chmod 2750 {secrets}"
        yield f"For Compose, run as root: install -d {owner} -m 750 {data}/files {data}/archive {data}/exports"


def _list_start_steps(added: AddedTrusts, commands: HostCommands) -> Iterator[str]:
    if added.folder.is_new:
        yield from commands.list_start()
    for trust in added.trusts:
        yield commands.call_console("doctor", trust.vpd)
        if not read_yaml(trust.text).data.get("esr"):
            yield commands.deliver_file(trust.vpd)
        yield commands.call_console("files list", trust.vpd)


def _list_move_steps(added: AddedTrusts, pilot: Pilot, commands: HostCommands) -> Iterator[str]:
    """Yield the steps of docs/hosting/moving.md. A trust that started empty would repeat the pilot's work."""
    folder, vpds = added.folder, [trust.vpd for trust in added.trusts]
    files = folder.find_data("files") or "FILES"
    source = shlex.quote(str(pilot.folder))
    yield "The pilot has data, so the services do not read these settings yet. See docs/hosting/moving.md"
    if folder.is_new:
        yield from commands.list_migration()
    for vpd in vpds:
        yield commands.run_as_owner(f'pause {vpd} --why "moving here"')
        yield shlex.join(["mv", str(folder.locate_trust(vpd, is_waiting=True)), str(folder.locate_trust(vpd))])
    if folder.is_new:
        yield from commands.list_start()
    for vpd in vpds:
        export = f'esrbridge admin export {vpd} {vpd}.zip --folder {source} --hand-over --why "moving to the host"'
        yield f"Where the pilot runs: {export}"
    for vpd in vpds:
        yield from commands.list_import(vpd)
    for vpd in vpds:
        yield f"Move any files that wait in the pilot's {vpd}/to-esr and {vpd}/to-lms to those in {files}"
        yield f"Point trust {vpd}'s transfers and senders at this host, and bring any file that came after the export"
    for vpd in vpds:
        yield commands.run_as_owner(f'resume {vpd} --why "imported"')
    yield "Delete the exports, which are not encrypted, and then the pilot's data, which later erasures do not reach"
