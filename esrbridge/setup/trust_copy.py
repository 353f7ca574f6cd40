"""Prepares a trust's settings for a folder, together with copies of the files that they name."""

import json
import re
import tempfile
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from itertools import count
from pathlib import Path
from typing import Any

from esrbridge.folder import CONFIG
from esrbridge.setup.yaml_text import write_like
from shared.config import TrustConfig
from shared.config.all_trusts import ALL_TRUSTS
from shared.config.inheritance import DRIVER_KEY, FRAMEWORK_KEY, HOLIDAYS_KEY, inherit, list_unsupported
from shared.config.keys import flatten, with_value
from shared.config.loading import read_settings
from shared.config.named_files import FileKind, NamedFile, list_named_files
from shared.errors import ConfigurationError
from shared.formats.parsing.yaml_reader import KeyPath
from shared.settings.parts import split_config


@dataclass(frozen=True, slots=True)
class TrustDraft:
    """A trust's settings, which still name their files where those are now."""

    section: dict[str, Any]
    text: str
    """The same as it was written, with its comments."""
    source: Path | None = None
    """The folder to which its paths are relative. Without one, a relative path is a secret that has no file yet."""
    typed: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The secrets that were typed, by their path in the settings."""
    settings: TrustConfig | None = None
    """What is in force where the trust comes from, if it is not new."""

    def keep_values(self, shared: Mapping[str, Any]) -> "TrustDraft":
        """Return the draft with the built-in values written out that a host's settings for all trusts would change."""
        if self.settings is None:
            return self
        values = flatten(TrustConfig, self.settings.model_dump(mode="json", by_alias=True))
        shared_values, section = flatten(TrustConfig, shared), self.section
        if DRIVER_KEY in shared_values:  # first, because it decides which of the others suit the trust
            section = with_value(section, DRIVER_KEY, values[DRIVER_KEY])
        for key in inherit(shared_values, section).origins:
            kept = with_value(section, key, values.get(key))
            if key not in (FRAMEWORK_KEY, HOLIDAYS_KEY, *list_unsupported(kept)):  # the first two replace nothing
                section = kept
        return replace(self, section=section)


@dataclass(slots=True)
class TrustCopy:
    """A trust's settings and files, with paths relative to the new folder."""

    vpd: str
    text: str = ""
    files: dict[str, bytes] = field(default_factory=dict, repr=False)
    origins: dict[str, Path] = field(default_factory=dict)
    """Where each file was read."""
    missing: list[str] = field(default_factory=list)
    """The secrets that someone has yet to save."""


def copy_trust(draft: TrustDraft, folder: Path, kinds: Collection[FileKind] = tuple(FileKind)) -> TrustCopy:
    """Read a trust's files of these kinds, and choose their names in ``folder``. Nothing is written."""
    section = json.loads(json.dumps(draft.section))  # unlike a deep copy, this separates what an alias shares
    copy = TrustCopy(section["vpd"])
    names: dict[str, str] = {}
    for file in list(list_named_files(section)):
        if file.kind in kinds:
            if file.path not in names:
                names[file.path] = _add_file(copy, file, draft, folder)
            _set_value(section, file.key, names[file.path])
    copy.text = write_like(draft.text, section)
    return copy


def check_copy(copy: TrustCopy, folder: Path, shared: Mapping[str, Any] | None = None) -> None:
    """Raise ConfigurationError if the bridge would refuse the trust. ``shared`` is the folder's ``all_trusts``."""
    all_trusts = json.loads(json.dumps(shared or {}))
    for file in list(list_named_files(all_trusts)):
        _set_value(all_trusts, file.key, str((folder / file.path).absolute()))
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        settings = json.dumps({"trusts_from": "trusts.d", ALL_TRUSTS: all_trusts}, ensure_ascii=False)
        files = {path: content for path, content in copy.files.items() if not path.startswith(FileKind.SECRET)}
        files |= {CONFIG: settings.encode(), f"trusts.d/{copy.vpd}.yaml": copy.text.encode()}
        for path, content in files.items():
            (scratch / path).parent.mkdir(parents=True, exist_ok=True)
            (scratch / path).write_bytes(content)
        parts = split_config(read_settings(scratch / CONFIG))
    errors = (*parts.faults, *(error for part in parts.parts for error in part.faults))
    if not errors:
        return
    message = "; ".join(
        f"{error.place}: {error.text.removesuffix('.')}. {error.remedy}".strip(". ") for error in errors
    )
    for path, origin in copy.origins.items():
        message = message.replace(str(scratch / path), str(origin)).replace(f" {Path(path).name},", f" {origin},")
    raise ConfigurationError(f"trust {copy.vpd}: {message.replace(str(scratch), str(folder))}. Nothing was written")


def _add_file(copy: TrustCopy, file: NamedFile, draft: TrustDraft, folder: Path) -> str:
    """Add a file to the copy, and return its new path."""
    origin = draft.source / file.path if draft.source else Path(file.path)
    is_typed = draft.source is None and not origin.is_absolute()
    if is_typed:
        content = f"{draft.typed[file.path]}\n".encode() if draft.typed.get(file.path) else None
    elif file.kind is FileKind.SECRET and not origin.exists():
        content = None
    else:
        content = origin.read_bytes()
    if not is_typed and content is not None and origin.parent.resolve() == (folder / file.kind).resolve():
        name = f"{file.kind}/{origin.name}"  # it is in its place already, and other trusts may use it
    else:
        name = _choose_name(copy, file, content, folder)
    if content is not None:
        copy.files[name] = content
        if not is_typed:
            copy.origins[name] = origin
    elif not (folder / name).exists():
        copy.missing.append(name)
    return name


def _choose_name(copy: TrustCopy, file: NamedFile, content: bytes | None, folder: Path) -> str:
    """Return a path that replaces nothing. Its name can be a key of a Kubernetes ConfigMap or Secret."""
    written = Path(re.sub(r"[^\w.-]+", "-", Path(file.path).name, flags=re.ASCII).removeprefix(f"{copy.vpd}-"))
    if len(file.key) == 1:
        stem, suffix = copy.vpd, ".yaml"
    else:
        stem, suffix = f"{copy.vpd}-{written.stem}", written.suffix if file.kind is FileKind.SECRET else ".yaml"
    names = (f"{file.kind}/{stem}{f'-{number}' if number > 1 else ''}{suffix}" for number in count(1))
    unused = (name for name in names if name not in copy.files and name not in copy.missing)
    return next(name for name in unused if _can_hold(folder / name, content))


def _can_hold(path: Path, content: bytes | None) -> bool:
    return content is None or not path.exists() or path.read_bytes() == content


def _set_value(section: Any, key: KeyPath, value: str) -> None:  # noqa: ANN401 - any YAML
    for name in key[:-1]:
        section = section[name]
    section[key[-1]] = value
