"""What the result of ``make dialects`` rests on."""

import subprocess
import sys

from tests.dialects.generator import draw_dialect


def test_at_least_nine_dialects_in_ten_have_to_run():
    assert sum(not draw_dialect(seed).lacks for seed in range(500)) >= 450


def test_esr_generator_and_profiles_load_none_of_the_product(pytestconfig):
    imports = "import tests.dialects.esr.system, tests.dialects.generator, tests.dialects.profiles"
    script = f"import sys; at_start = set(sys.modules); {imports}; print(*sys.modules.keys() - at_start)"

    modules = subprocess.check_output([sys.executable, "-c", script], cwd=pytestconfig.rootpath, text=True).split()

    assert {module.partition(".")[0] for module in modules} - sys.stdlib_module_names == {"tests"}
