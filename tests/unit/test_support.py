"""The test set-up itself: a mistake in it would leave tests out, or let them pass, without any sign."""

import importlib
import json
import re
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from esrbridge.local.processes import free_ports
from tests.support import sweeps
from tests.support.tiers import JOURNEYS, TIERS, choose_tier
from tests.support.waiting import eventually

ROOT = Path(__file__).parents[2]
IMPORT = re.compile(r"^ *from (tests[\w.]*) import (\([^)]*\)|.*)", re.MULTILINE)
NEEDS_A_PROGRAM = """
from tests.support.prerequisites import require_program
def test_server(): require_program("no-such-server", "its-package")
def test_other(): pass
"""
IN_ALL_TIERS = """
import pytest
def test_unit(): pass
@pytest.mark.system
def test_kill_a(): pass
@pytest.mark.system
def test_kill_b(): pass
@pytest.mark.release
def test_soak(): pass
"""


@pytest.fixture
def run_pytest(pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    return lambda plugin, *options: pytester.runpytest_subprocess("-p", f"tests.support.{plugin}", *options)


def test_a_missing_program_leaves_its_tests_out_and_says_which(pytester, run_pytest, monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    pytester.makepyfile(test_needs=NEEDS_A_PROGRAM)
    result = run_pytest("prerequisites")
    result.assert_outcomes(passed=1, skipped=1)
    result.stdout.fnmatch_lines(["1 left out: no-such-server not found*its-package*", "*1  test_needs.py"])


def test_a_missing_program_is_a_failure_in_ci(pytester, run_pytest, monkeypatch):
    monkeypatch.setenv("CI", "true")
    pytester.makepyfile(test_needs=NEEDS_A_PROGRAM)
    run_pytest("prerequisites").assert_outcomes(passed=1, failed=1)


def test_the_longest_files_run_first(pytester, run_pytest):
    pytester.makepyfile(**dict.fromkeys(("test_a", "test_b", "test_c"), "def test_it(): pass"))
    (pytester.mkdir("tests") / "durations.json").write_text(json.dumps({"test_b.py": 10, "test_c.py": 20}))
    run_pytest("scheduling").stdout.fnmatch_lines(["test_c.py*", "test_b.py*", "test_a.py*"])


def test_a_run_ends_with_its_slowest_files_and_its_time(pytester, run_pytest):
    pytester.makeconftest("def pytest_runtest_logreport(report): report.duration = int(report.nodeid[5:7])")
    pytester.makepyfile(**{f"test_{number}": "def test_it(): pass" for number in range(10, 22)})
    (pytester.mkdir("tests") / "durations.json").write_text("{}")
    *files, total = list(filter(None, run_pytest("scheduling").outlines))[-11:]
    assert files == [f"{3 * number:4} s  test_{number}.py" for number in range(21, 11, -1)]  # set-up, call, teardown
    assert "12 passed in" in total


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["-m", "main", "-p", "xdist.plugin", "-n", "2"], {"make test-system": 2, "make test-release": 1}),
        (["-m", "system", "-k", "kill_a"], {"make test": 1, "make test-release": 1}),
    ],
)
def test_a_run_says_how_many_tests_belong_to_the_other_tiers(pytester, run_pytest, options, expected):
    pytester.makepyfile(**{"tests/unit/test_tiers": IN_ALL_TIERS})
    result = run_pytest("tiers", *options)
    result.assert_outcomes(passed=1)
    assert [line for line in result.outlines if "not run here" in line] == [
        f"{count} not run here: they belong to `{command}`" for command, count in expected.items()
    ]


def test_an_unreachable_broker_is_reported_by_its_variable_and_without_the_password(pytester, run_pytest, monkeypatch):
    monkeypatch.setenv("ESRBRIDGE_TEST_BROKER_URL", f"amqp://tester:canary@127.0.0.1:{free_ports(1)[0]}/")
    monkeypatch.delenv("ESRBRIDGE_TEST_BROKER_API", raising=False)
    pytester.makepyfile("def test_it(rabbitmq_url): pass")
    result = run_pytest("brokers")
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["Cannot connect to *Check ESRBRIDGE_TEST_BROKER_URL*"])
    assert "canary" not in result.stdout.str()


@pytest.mark.parametrize("prefix", TIERS)
def test_each_tier_rule_names_existing_tests(prefix):
    assert (ROOT / prefix).exists()


@pytest.mark.parametrize("journey", JOURNEYS)
def test_each_journey_names_one_existing_test(journey):
    path, name = journey.split("::")
    source = (ROOT / path).read_text(encoding="utf-8")
    assert name in re.findall(r"^(?:async )?def (test_\w+)\(", source, re.MULTILINE)


@pytest.mark.parametrize(
    ("test_id", "tier"),
    [
        ("tests/unit/test_new.py::test_it", "main"),
        ("tests/service/test_new.py::test_it", "system"),
        ("tests/new/test_new.py::test_it", "system"),
        ("tests/e2e/scale/test_new.py::test_it", "release"),
        ("tests/e2e/scale/test_faulty_files.py::test_it", "system"),
        (f"{JOURNEYS[0]}[case]", "main"),
        (f"{JOURNEYS[0]}_again", "system"),
    ],
)
def test_only_unit_tests_and_journeys_are_in_the_main_tier(test_id, tier):
    assert choose_tier(test_id) == tier


def test_the_main_tier_imports_only_its_own_files(pytester, run_pytest):
    path, name = JOURNEYS[0].split("::")
    files = {
        path: f"def {name}(): pass\ndef test_new(): pass",
        "tests/unit/shared/test_new.py": "def test_it(): pass",
        "tests/service/test_new.py": "raise ImportError",
    }
    pytester.makepyfile(**files)
    pytester.makeini("[pytest]\ntestpaths = tests")
    result = run_pytest("tiers", "-m", "main")
    result.assert_outcomes(passed=2, deselected=1)
    result.stdout.fnmatch_lines(["*CI also runs `make test-system`."])


def test_the_system_tier_imports_only_the_unit_files_that_have_system_tests(pytester, run_pytest):
    files = {
        "tests/unit/shared/test_marked.py": IN_ALL_TIERS,
        "tests/unit/shared/test_plain.py": "raise ImportError",
        "tests/service/test_new.py": "def test_it(): pass",
    }
    pytester.makepyfile(**files)
    pytester.makeini("[pytest]\ntestpaths = tests")
    run_pytest("tiers", "-m", "system").assert_outcomes(passed=3, deselected=2)


def test_a_marker_cannot_add_a_test_to_the_main_tier(pytester, run_pytest):
    pytester.makepyfile("import pytest\n@pytest.mark.main\ndef test_it(): pass")
    result = run_pytest("tiers", "-m", "system")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*Add it to JOURNEYS*"])


async def test_a_wait_returns_the_first_accepted_result():
    assert await eventually(iter([1, 2, 3]).__next__, lambda number: number > 1) == 2


async def test_a_wait_that_times_out_fails_with_the_last_result():
    with pytest.raises(AssertionError, match="last result: 'held'\nthe log"):
        await eventually(
            lambda: "held", lambda status: status == "complete", timeout_seconds=0, explain=lambda: "the log"
        )


def test_seeded_examples_do_not_depend_on_which_modules_are_loaded(tmp_path, monkeypatch):
    def list_examples():
        examples = []

        @settings(derandomize=True)
        @given(st.lists(st.integers(0, 999)))
        def collect(numbers):
            examples.append(numbers)

        collect()
        return examples

    before = list_examples()
    (tmp_path / "literals.py").write_text(f"NUMBERS = {list(range(1000))}")
    monkeypatch.syspath_prepend(tmp_path)
    importlib.import_module("literals")
    assert list_examples() == before


def test_no_helper_is_imported_from_a_test_module():
    """Shared helpers belong in ``tests/support``. A test itself may be imported, to run it with other fixtures."""
    found = []
    for path in (ROOT / "tests").rglob("*.py"):
        for module, names in IMPORT.findall(path.read_text(encoding="utf-8")):
            is_test_module = ".test_" in module
            helpers = [name for name in re.findall(r"\w+", names) if name.startswith("test_") != is_test_module]
            if helpers:
                found.append(f"{path.relative_to(ROOT)} imports {helpers} from {module}")
    assert found == []


def test_each_choice_runs_one_part_of_a_sweep_and_some_choice_runs_each_case(monkeypatch):
    parts = set()
    for commit in range(30):
        monkeypatch.setattr(sweeps, "CHOICE", str(commit))
        parts.add("".join(sweeps.choose_part("abcdefg", 3, "letters")))
        assert sweeps.choose_part("a", 3, "one letter") == ["a"]
    assert parts == {"adg", "be", "cf"}
    monkeypatch.setattr(sweeps, "CHOICE", sweeps.WHOLE)
    assert sweeps.choose_part("abc", 3, "letters") == ["a", "b", "c"]
