import pytest

from shared.contracts.lms.mergers import NumberPair
from shared.errors import DecisionError
from shared.sheets.merger_sheet import read_pairs


@pytest.mark.parametrize(
    ("content", "fields"),
    [
        (
            "Old employee number,New employee number\n007,8\n",
            {"old_employee_number": "007", "new_employee_number": "8"},
        ),
        (
            "Name;previous staff number;NEW_PERSON_ID\r\nx; 7.0;8\r\n",
            {"old_employee_number": "7", "new_person_id": "8"},
        ),
        (
            "Old person ID,New person ID,confirm\n7,8, Yes\n",
            {"old_person_id": "7", "new_person_id": "8", "confirmed": True},
        ),
        ('Old person ID,New person ID\n"9,000,001",8\n', {"old_person_id": "9000001", "new_person_id": "8"}),
        (
            "Old VPD,Old person ID,New person ID\n901,N-v1,N-v2\n,,\n",
            {"old_vpd": "901", "old_person_id": "N-v1", "new_person_id": "N-v2"},
        ),
    ],
)
def test_either_kind_of_number_is_read(content, fields):
    assert read_pairs(content.encode()) == [NumberPair(row=2, **fields)]


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        ("Old person ID,New person ID\n2.99E+07,8\n", "row 2: a spreadsheet has rounded 'Old person ID'"),
        ("Old person ID,New person ID\n7,8\n9,Fern Placeholder\n", "row 3: 'New person ID' must be one number"),
        ("Old person ID,New person ID,Confirm\n7,8,maybe\n", "row 2: 'Confirm' must be 'yes' or empty"),
        ("Old person ID,New person ID\n", "1 to 5,000 rows"),
        ("Old person ID,Surname\n7,8\n", "New employee number"),
    ],
)
def test_problem_is_named_without_the_value(content, problem):
    with pytest.raises(DecisionError) as refusal:
        read_pairs(content.encode())
    assert problem in refusal.value.sentence
    assert "Fern" not in refusal.value.sentence
