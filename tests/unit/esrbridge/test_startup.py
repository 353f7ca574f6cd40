"""The shortcuts of a command's process change nothing that code can observe."""

import copy
import dataclasses
import inspect
import sys
from colorsys import rgb_to_hsv

import pytest

from esrbridge.startup import DeferredModule, defer_dataclass_methods

SOURCE = """
from dataclasses import dataclass, field

@dataclass(frozen=True, slots=SLOTS, order=True)
class Ward:
    name: str
    beds: tuple[int, ...] = field(default_factory=tuple)

class Theatre(Ward):
    pass
"""


@pytest.mark.parametrize("slots", [True, False])
def test_a_dataclass_with_deferred_methods_behaves_as_usual(slots, monkeypatch):
    if hasattr(dataclasses, "_create_fn"):
        monkeypatch.setattr(dataclasses, "_create_fn", dataclasses._create_fn)  # restored afterwards
    defer_dataclass_methods()
    names = {"__name__": "shared.codes", "SLOTS": slots}
    monkeypatch.setitem(sys.modules, "shared.codes", type(sys)("shared.codes"))
    exec(SOURCE, names)
    ward_class, theatre = names["Ward"], names["Theatre"]("East", (1,))  # the subclass is used first
    ward = ward_class("West")
    assert (repr(theatre), repr(ward)) == ("Theatre(name='East', beds=(1,))", "Ward(name='West', beds=())")
    assert {ward, copy.copy(ward), dataclasses.replace(theatre, name="West", beds=())} == {ward, type(theatre)("West")}
    assert ward_class("East") < ward
    assert list(inspect.signature(ward_class).parameters) == ["name", "beds"]
    with pytest.raises(dataclasses.FrozenInstanceError):
        ward.name = "North"
    with pytest.raises(TypeError, match=r"Ward\.__init__\(\) missing 1 required"):
        ward_class()


def test_a_deferred_module_is_imported_when_one_of_its_names_is_used(monkeypatch):
    monkeypatch.setitem(sys.modules, "colorsys", DeferredModule("colorsys"))
    deferred = sys.modules["colorsys"].rgb_to_hsv
    assert isinstance(sys.modules["colorsys"], DeferredModule)
    assert (deferred(1, 0, 0), deferred.__name__) == (rgb_to_hsv(1, 0, 0), "rgb_to_hsv")
