"""Which trust an error in the configuration files belongs to."""

import pytest

from shared.config.loading import read_settings
from shared.settings.merging import StoredPart, attribute_faults
from shared.settings.parts import split_config

SERVED = {vpd: StoredPart(1, {}, leased=True) for vpd in ("991", "992", "console")}
BROKEN = "vpd: [\n"


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"991.yaml": BROKEN, "992.yaml": "vpd: 992"}, {"991": ["991.yaml"]}),
        ({"north.yaml": BROKEN, "992.yaml": "vpd: 992"}, {"991": ["north.yaml"]}),
        ({"991.yaml": BROKEN, "trust-992.yaml": BROKEN}, {"991": ["991.yaml"], "992": ["trust-992.yaml"]}),
        ({"991.yaml": BROKEN, "south.yaml": BROKEN}, {"991": ["991.yaml"], "992": ["south.yaml"]}),
        ({"991.yaml": "", "992.yaml": "vpd: 992"}, {"991": ["991.yaml"]}),
        ({"991.yaml": "vpd: 991", "992.yaml": "vpd: 992", "993.yaml": BROKEN}, {"993": ["993.yaml"]}),
        ({"991.yaml": "vpd: 991", "992.yaml": "vpd: 992", "new.yaml": BROKEN}, {}),
        ({"../bridge.yaml": "trusts: ["}, {"991": ["bridge.yaml"], "992": ["bridge.yaml"]}),
    ],
)
def test_a_file_that_cannot_be_parsed_is_attributed_to_its_trust(tmp_path, files, expected) -> None:
    (tmp_path / "trusts.d").mkdir()
    (tmp_path / "bridge.yaml").write_text("trusts_from: trusts.d\n")
    for name, content in files.items():
        (tmp_path / "trusts.d" / name).write_text(content)
    errors = attribute_faults(split_config(read_settings(tmp_path / "bridge.yaml")), SERVED)
    assert {
        vpd: [text.partition(":")[0].rpartition("/")[2] for text in texts]
        for vpd, texts in errors.items()
        if vpd.isdecimal()
    } == expected


def test_missing_trust_is_reported_while_a_broken_file_blocks_its_removal(tmp_path) -> None:
    (tmp_path / "trusts.d").mkdir()
    (tmp_path / "bridge.yaml").write_text("trusts_from: trusts.d\n")
    (tmp_path / "trusts.d" / "991.yaml").write_text(BROKEN)
    [message] = attribute_faults(split_config(read_settings(tmp_path / "bridge.yaml")), SERVED)["992"]
    assert message.startswith("this trust is not in any readable file")
