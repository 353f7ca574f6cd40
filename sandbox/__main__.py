"""The sandbox CLI: ``python -m sandbox lms|learn|esr|moodle|totara|hr-import ...``."""

import argparse
import sys
from collections.abc import Iterator, Sequence
from datetime import date, datetime
from pathlib import Path

import uvicorn

from sandbox import products
from sandbox.esr.system import SandboxEsr
from sandbox.esr.watch import watch_folders
from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from shared.errors import BridgeError, ConfigurationError
from shared.formats.parsing.secrets import read_secret


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command. Return 0, or 2 if it could not run."""
    args = _build_parser().parse_args(arguments)
    try:
        for line in args.run(args):
            sys.stdout.write(f"{line}\n")
            sys.stdout.flush()
    except BridgeError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    return 0


def _build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m sandbox", description="Simulators for ESR and an LMS.")
    commands = parser.add_subparsers(required=True)
    lms = _add_command(commands, "lms", _serve_lms, "serve the LMS over HTTP")
    lms.add_argument("--token-file", type=Path, required=True, help="file containing the bearer token")
    lms.add_argument("--port", type=int, required=True)
    lms.add_argument("--host", default="127.0.0.1")
    learn = _add_command(commands, "learn", _simulate_learning, "simulate a day's completions and export them")
    _add_folder_and_day(learn)
    learn.add_argument("--share", type=float, default=0.02, help="share of active accounts, 0 to 1")
    learn.add_argument("--now", type=datetime.fromisoformat, required=True, help="time of the export")
    _add_esr_commands(commands)
    products.add_commands(commands)
    return parser


def _add_esr_commands(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    esr = commands.add_parser("esr", help="simulate ESR").add_subparsers(required=True)
    populate = _add_command(esr, "populate", _populate_trust, "generate a fictional trust")
    populate.add_argument("--people", type=int, required=True)
    populate.add_argument("--day", type=date.fromisoformat, required=True)
    _add_folder_and_day(_add_command(esr, "full", _write_full_file, "write the full file"))
    changes = _add_command(esr, "changes", _write_changes_file, "simulate a day and write the changes file")
    _add_folder_and_day(changes)
    changes.add_argument("--no-faults", action="store_true", help="omit the deliberately invalid record")
    answer = _add_command(esr, "answer", _confirm_files, "confirm completion files")
    answer.add_argument("--to-esr", type=Path, required=True)
    answer.add_argument("--from-esr", type=Path, required=True)
    answer.add_argument("--now", type=datetime.fromisoformat, required=True)
    watch_command = _add_command(esr, "watch", _watch_folder, "confirm completion files as they arrive, until stopped")
    watch_command.add_argument("--folder", type=Path, required=True, help="trust folder containing to-esr and from-esr")
    watch_command.add_argument("--every", type=float, default=2.0, help="seconds between polls")
    watch_command.add_argument("--rounds", type=int, default=0, help="number of polls; 0 runs until stopped")


def _add_command(
    commands: "argparse._SubParsersAction[argparse.ArgumentParser]", name: str, run: object, help_text: str
) -> argparse.ArgumentParser:
    command = commands.add_parser(name, help=help_text)
    command.set_defaults(run=run)
    command.add_argument("--state", type=Path, required=True, help="SQLite state file")
    command.add_argument("--vpd", required=True, help="the trust's 3-digit VPD")
    command.add_argument("--seed", type=int, default=1)
    return command


def _add_folder_and_day(command: argparse.ArgumentParser) -> None:
    command.add_argument("--folder", type=Path, required=True)
    command.add_argument("--day", type=date.fromisoformat, required=True)


def _open_esr(args: argparse.Namespace) -> SandboxEsr:
    return SandboxEsr(args.state, args.vpd, seed=args.seed)


def _open_lms(args: argparse.Namespace) -> SandboxLms:
    return SandboxLms(args.state, args.vpd, seed=args.seed)


def _serve_lms(args: argparse.Namespace) -> list[str]:
    try:
        token = read_secret(args.token_file)
    except ConfigurationError as error:
        raise ConfigurationError(
            f"No token found in {args.token_file}. Add a token to the file, then try again."
        ) from error
    uvicorn.run(create_app(_open_lms(args), token=token), host=args.host, port=args.port, log_level="warning")
    return []


def _simulate_learning(args: argparse.Namespace) -> list[str]:
    lms = _open_lms(args)
    count = lms.simulate_day(args.day, args.share)
    path = lms.export_completions(args.folder, args.now)
    return [f"{count} completions", *([str(path)] if path else [])]


def _populate_trust(args: argparse.Namespace) -> list[str]:
    esr = _open_esr(args)
    esr.populate(args.people, args.day)
    return [f"{len(esr.inspect().people())} people"]


def _write_full_file(args: argparse.Namespace) -> list[str]:
    return [str(_open_esr(args).write_full(args.folder, args.day))]


def _write_changes_file(args: argparse.Namespace) -> list[str]:
    return [str(_open_esr(args).write_changes(args.folder, args.day, with_faults=not args.no_faults))]


def _confirm_files(args: argparse.Namespace) -> list[str]:
    return [str(path) for path in _open_esr(args).confirm_completions(args.to_esr, args.from_esr, args.now)]


def _watch_folder(args: argparse.Namespace) -> Iterator[str]:
    return watch_folders(
        args.state, args.vpd, args.folder, seed=args.seed, interval_seconds=args.every, max_polls=args.rounds
    )


if __name__ == "__main__":
    raise SystemExit(main())
