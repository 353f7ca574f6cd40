"""Passes in every combination of assignment, account and recorder, for the stories of both products."""

from dataclasses import dataclass
from itertools import product

from tests.acceptance.established import add_old_account, edit_person, read_person
from tests.support.acceptance.catalogue import TO_ESR, count_fates
from tests.support.acceptance.holds import WHY
from tests.support.sweeps import choose_part

ACCOUNTS = ("created", "linked", "second of created", "second of linked")
SYLLABLES = ("black", "moor", "wind", "thorp", "gale", "hurst", "quin", "fex")


@dataclass
class Case:
    assignment: str
    account: str
    recorder: str
    person: str
    user: int = 0
    """The account in which they pass."""

    @property
    def is_unlinked(self):
        return self.account.startswith("second")

    @property
    def name(self):
        return self.assignment, self.account, self.recorder


def go_live(trust, assignments, recorders):
    """Return a case for each combination. Nobody is assigned or has passed yet."""
    trust.settings["accounts"] = {"link": {"by": "auto"}, "owners": {"idnumber": "lms"}}
    trust.settings["surges"] = {"max_completions_always": 1000}
    combinations = choose_part(product(assignments, ACCOUNTS, recorders), 3, "every pass")
    cases = [Case(*names, trust.employ()) for names in combinations]
    for case, (first, second) in zip(cases, product(SYLLABLES, repeat=2), strict=False):
        edit_person(trust, case.person, last_name=f"{first}{second}".title())  # so that no two are namesakes
        if case.account.endswith("linked"):
            add_old_account(trust, case.person)
    trust.run_nights(2)
    users = {account.last_name: account.id for account in trust.lms.accounts()}
    for case in cases:
        own = users[read_person(trust, case.person)["last_name"]]
        case.user = add_namesake(trust, case.person) if case.is_unlinked else own
    return cases


def add_namesake(trust, person, **details):
    """Add an account that has only a person's names, and return its user id."""
    record = read_person(trust, person)
    values = {"idnumber": "", "first_name": record["first_name"], "last_name": record["last_name"]} | details
    return trust.lms.add_account(values.pop("idnumber"), f"other{person}", **values)


def list_questions(trust):
    """Return the user ids that are offered, by person."""
    matches = trust.run("accounts matches")
    return {match["person_id"]: [int(account["lms_id"]) for account in match["candidates"]] for match in matches}


def count_unverified(trust):
    (figures,) = [item for item in trust.report["trusts"][trust.vpd]["outcomes"] if item["outcome"] == TO_ESR]
    return figures["unverified"]


def link_second_accounts(trust, cases, passes):
    """Check that each of these is one question and has a fate meanwhile, and answer that the account is theirs."""
    questions = list_questions(trust)
    assert questions == {case.person: [case.user] for case in cases}, [
        case.name for case in cases if questions.get(case.person) != [case.user]
    ]
    assert count_unverified(trust) == len(cases), count_unverified(trust)
    fates = count_fates(trust, TO_ESR)
    assert (sum(fates.values()), fates["not-verified"]) == (passes, len(cases)), fates
    for case in cases:
        trust.run("accounts link", case.person, case.user, *WHY, code=None)
