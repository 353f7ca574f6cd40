"""The gate stops whatever names a limit. ``tests/types`` has the ways around it that do not type-check."""

from importlib import import_module
from pkgutil import walk_packages
from typing import get_args

import pytest

import services.outbound
from services.outbound.holds.gate import admit
from services.outbound.model.changes import Change, Operation
from services.outbound.model.limits import NoLimit
from services.outbound.rules.holds.dependencies import depend_on_leaver

OPERATIONS = get_args(Operation)


class RefusingHolds:
    async def find_waiting(self, kind, changes):
        return {change.key for change in changes}


async def test_only_a_change_with_a_reason_passes_holds_that_refuse_everything():
    limited = [Change("1", operation, None, (depend_on_leaver("1"),)) for operation in OPERATIONS]
    exempt = Change("1", "ensure_account", None, NoLimit.STARTER)
    admitted = await admit(RefusingHolds(), [*limited, exempt])
    assert (admitted.changes, admitted.waiting) == ([exempt], limited)


def test_change_needs_a_limit_or_a_reason():
    with pytest.raises(TypeError, match="limit"):
        Change("1", "suspend", None)
    with pytest.raises(ValueError, match="must name its limit"):
        Change("1", "suspend", None, ())


def test_no_other_module_can_narrow_a_reader_to_a_writer():
    found = set()
    for module in walk_packages(services.outbound.__path__, "services.outbound."):
        if ".migrations" in module.name:
            continue
        classes = [value for value in vars(import_module(module.name)).values() if isinstance(value, type)]
        if any(set(dir(value)).intersection(OPERATIONS) for value in classes):
            found.add(module.name)
    assert found == {"services.outbound.lms.drivers", "services.outbound.sync.execute"}
