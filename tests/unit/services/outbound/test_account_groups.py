"""Which of several records holds the account, when many people have more than one."""

from unittest.mock import patch

from services.outbound.rules.accounts import groups
from services.outbound.rules.accounts.groups import Member, assign_roles
from shared.events import Person


def member(person_id, same_as=""):
    return Member("901", Person(person_id=person_id, revision=1, state="employee", same_as=same_as))


def test_unrelated_records_are_not_compared():
    members = [member(f"a{number}") for number in range(50)]
    members += [member(f"b{number}", same_as=f"a{number}") for number in range(50)]
    with patch.object(groups, "_are_merged", wraps=groups._are_merged) as compare:
        roles = assign_roles(members)
    assert [roles[f"901-b{number}"].holder for number in range(50)] == [f"901-a{number}" for number in range(50)]
    assert compare.call_count == 50
