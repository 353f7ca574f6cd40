"""Turns a table of old and new numbers into decisions to link accounts."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from services.outbound.decisions.matches import MatchDecision, decide_matches
from services.outbound.model.keys import make_idnumber
from services.outbound.model.mergers import FormerOwner
from services.outbound.store.accounts import handover_store, match_store, people_store
from services.outbound.store.desired_store import Policies
from shared.contracts.lms.mergers import ImportedNumbers, NumberPair, NumberTable, build_refusal
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import Person
from shared.identity import compare_records, describe_contradictions, list_to_confirm

_NUMBER_LABELS = {"person_id": "person ID", "employee_number": "employee number"}


class _PeopleIndex:
    """Finds the people of one side of a merger by either kind of number. A merged record leads to its holder."""

    def __init__(self, side: str, people: Mapping[str, Person]) -> None:
        self._side = side
        self._keys: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
        for own_key, person in people.items():
            holder = make_idnumber(own_key.partition("-")[0], person.same_as)
            is_merged = holder in people and all(link.state != "proposed" for link in person.links)
            key = holder if is_merged else own_key
            for name in _NUMBER_LABELS:
                self._keys[name, _normalise(getattr(person, name))].add(key)

    def find(self, pair: NumberPair, prefix: str = "") -> str:
        """Return the key, starting with ``prefix``, of the person whom a row names. Raises DecisionError."""
        found = []
        for name, label in _NUMBER_LABELS.items():
            number = getattr(pair, f"{self._side}_{name}")
            if number:
                found.append({key for key in self._keys[name, _normalise(number)] if key.startswith(prefix)})
                if not found[-1]:
                    advice = ", or wait for the file from ESR that has it" if self._side == "new" else ""
                    raise DecisionError(f"the {self._side} {label} is not known. Correct it{advice}")
        if not found:
            raise DecisionError(f"give the {self._side} employee number or the {self._side} person ID")
        keys = set.intersection(*found)
        if not keys:
            raise DecisionError(f"the {self._side} employee number and person ID are different people's")
        if len(keys) > 1:
            missing = "old VPD" if len({key.partition("-")[0] for key in keys}) > 1 else f"{self._side} person ID"
            raise DecisionError(f"several people have the {self._side} number. Add the {missing}")
        return keys.pop()


async def import_table(
    work: UnitOfWorkFactory, vpd: str, old_trusts: Sequence[str], table: NumberTable, policies: Policies
) -> ImportedNumbers:
    """Link each new person to their old account, and return the counts. Raises DecisionError, and then links none."""
    async with work.reading() as connection:
        owners = await handover_store.load_former_owners(connection, vpd, old_trusts, includes_all=True)
        everyone = await people_store.load_everyone(connection, vpd)
        matches = await match_store.load_claims(connection, vpd)
    people = {make_idnumber(vpd, person_id): row.person for person_id, row in everyone.items()}
    pairs, problems = _resolve(table.rows, owners, people, old_trusts)
    async with work.reading() as connection:
        rows = await people_store.load_accounts(connection, vpd, [person_id for _, _, person_id in pairs])
        holders = await match_store.find_owners(connection, vpd, [owner.lms_id for _, owner, _ in pairs])
    linked = {person_id for person_id, match in matches.items() if match.lms_id}
    taken = set() if table.replace else {row.person_id for row in rows if row.seen} | linked
    confirmed = {pair.row or position for position, pair in enumerate(table.rows, 1) if pair.confirmed}
    decisions = []
    counts = ImportedNumbers(linked=0, already_linked=0, without_account=0)
    for line, owner, person_id in pairs:
        holder = holders.get(owner.lms_id)
        evidence = compare_records(everyone[person_id].person, owner.person)
        if not owner.has_account:
            counts.without_account += 1
        elif not owner.lms_id:
            problems[line] = (
                f"the old account has not been read yet. Run 'esrbridge reconciliation run --trust {owner.vpd}'"
            )
        elif holder == person_id:
            counts.already_linked += 1
        elif holder:
            problems[line] = f"the old account is linked to person {holder}. Undo that link first"
        elif owner.handed_to:
            problems[line] = "the old account has been handed over to someone else"
        elif (contradictions := list_to_confirm(evidence)) and line not in confirmed:
            problems[line] = (
                f"{describe_contradictions(contradictions)}. Check that the numbers have not slipped by a row. If "
                "they are right, enter 'yes' in a column 'Confirm'"
            )
        elif person_id in taken:
            problems[line] = (
                "the person has another account already. To give that up for the old one, import with --replace"
            )
        else:
            counts.linked += 1
            decisions.append(MatchDecision(person_id, "link", owner.lms_id, line in confirmed, evidence))
    if problems:
        raise build_refusal([f"row {line}: {problem}" for line, problem in sorted(problems.items())])
    await decide_matches(work, vpd, decisions, table.who, table.why, policies=policies, is_bulk=not table.replace)
    return counts


def _resolve(
    rows: Sequence[NumberPair], owners: Mapping[str, FormerOwner], people: Mapping[str, Person], agreed: Sequence[str]
) -> tuple[list[tuple[int, FormerOwner, str]], dict[int, str]]:
    """Return each distinct row's number, old person and new person ID, and the problems by row number."""
    old_index = _PeopleIndex("old", {key: owner.person for key, owner in owners.items()})
    new_index = _PeopleIndex("new", people)
    pairs = []
    problems = {}
    first_rows: dict[str, tuple[int, str, str]] = {}
    for position, pair in enumerate(rows, 1):
        line = pair.row or position
        if pair.old_vpd and pair.old_vpd not in agreed:
            problems[line] = f"the old VPD must be {' or '.join(agreed)}"
            continue
        try:
            old_key = old_index.find(pair, pair.old_vpd and make_idnumber(pair.old_vpd, ""))
            new_key = new_index.find(pair)
        except DecisionError as error:
            problems[line] = error.sentence
            continue
        # Records without an account need not be unique: a duplicate record may lead to the same new person.
        keys = (old_key, new_key) if owners[old_key].has_account else (old_key,)
        earlier = [first_rows[key] for key in keys if key in first_rows]
        conflict = next((other for other in earlier if other[1:] != (old_key, new_key)), None)
        if conflict:
            problems[line] = f"row {conflict[0]} pairs one of these people with someone else. Keep one of the rows"
        elif not earlier:
            first_rows |= dict.fromkeys(keys, (line, old_key, new_key))
            pairs.append((line, owners[old_key], people[new_key].person_id))
    return pairs, problems


def _normalise(number: str) -> str:
    """Ignore capitals, and the leading zeros that a spreadsheet drops."""
    return number.strip().casefold().lstrip("0") or number
