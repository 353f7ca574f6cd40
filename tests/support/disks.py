"""Disks that run out of space: a real tmpfs where one may be mounted, otherwise a stand-in."""

import errno
import os
import resource
import subprocess
from contextlib import contextmanager
from unittest.mock import patch


@contextmanager
def small_disk(folder, size):
    """A folder with room for ``size`` bytes. The stand-in limits each file of this process and its new children."""
    with _mount_tmpfs(folder, size) as mounted:
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        if not mounted:
            resource.setrlimit(resource.RLIMIT_FSIZE, (size, limits[1]))
        try:
            yield folder
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)


@contextmanager
def full_disk(folder):
    """Make ``folder`` full, and yield a function that frees it. The stand-in fails every fsync of this process."""
    size, filler, fsync = 64 * 1024, folder / "filler", os.fsync

    def fsync_unless_full(descriptor):
        if filler.exists():
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        fsync(descriptor)

    with _mount_tmpfs(folder, size) as mounted, patch("os.fsync", fsync if mounted else fsync_unless_full):
        filler.write_bytes(b"x" * size)
        yield filler.unlink


@contextmanager
def _mount_tmpfs(folder, size):
    folder.mkdir(parents=True, exist_ok=True)
    command = ["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", folder]
    mounted = os.geteuid() == 0 and subprocess.run(command, check=False).returncode == 0
    try:
        yield mounted
    finally:
        if mounted:
            subprocess.run(["umount", "--lazy", folder], check=True)
