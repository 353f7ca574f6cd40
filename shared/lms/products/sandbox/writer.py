"""Driver ``sandbox``: writes to the sandbox LMS over HTTP."""

from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final, TypeVar

import httpx2

from shared.common.json_types import Json
from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.responses import create_connection_error, raise_for_refusal
from shared.lms.writer_port import (
    Account,
    AccountSearchCriteria,
    Candidate,
    Certification,
    Evidence,
    Finding,
    HierarchyItem,
    JobAssignment,
    ObservedTraining,
    OperationResult,
)
from shared.network.http_client import create_external_client

TIMEOUT_SECONDS: Final = 30.0
MAX_OPERATIONS_PER_CALL: Final = 200

Item = TypeVar("Item")


class SandboxDriver:
    """Calls ``POST /api/operations``. ``transport`` lets the embedded mode call it without a socket."""

    commit_delay_seconds: float = 1.0
    lists_lms_completions: bool = False
    """Its completions arrive as files, and it does not mark removals, so a lost one cannot be recognised."""

    def __init__(self, url: str, token: str, transport: httpx2.AsyncBaseTransport | None = None) -> None:
        self._client = create_external_client(
            base_url=url, headers={"Authorization": f"Bearer {token}"}, timeout=TIMEOUT_SECONDS, transport=transport
        )

    async def check(self) -> list[Finding]:
        """Return no findings, because the sandbox stores everything it receives."""
        return []

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Create or update accounts."""
        return await self._send_operations([_account_payload("ensure_account", account) for account in accounts])

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Change accounts."""
        return await self._send_operations([_account_payload("update_account", account) for account in accounts])

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Suspend accounts."""
        return await self._send_operations([{"operation": "suspend", "idnumber": idnumber} for idnumber in idnumbers])

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Reactivate accounts."""
        return await self._send_operations(
            [{"operation": "reactivate", "idnumber": idnumber} for idnumber in idnumbers]
        )

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an account's idnumber, replacing any existing value."""
        del instead_of
        return (await self._send_operations([{"operation": "adopt", "account": int(lms_id), "idnumber": idnumber}]))[0]

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Record completions."""
        return await self._send_operations([_completion_payload(item) for item in certifications])

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Add evidence."""
        return await self._send_operations([_evidence_payload(item) for item in evidence])

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Withdraw completions."""
        return await self._send_operations(
            [_completion_payload(item) | {"operation": "withdraw_completion"} for item in certifications]
        )

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Withdraw evidence."""
        return await self._send_operations(
            [_evidence_payload(item) | {"operation": "withdraw_evidence"} for item in evidence]
        )

    async def put_hierarchy(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Create or update organisations and positions."""
        return await self._send_operations([_hierarchy_payload(item) for item in items])

    async def put_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Create or update job assignments."""
        return await self._send_operations([_job_payload(item) for item in jobs])

    async def remove_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Remove job assignments."""
        return await self._send_operations(
            [{"operation": "remove_job", "idnumber": item.account, "job": item.idnumber} for item in jobs]
        )

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the account with this idnumber, or None."""
        response = await self._send("GET", f"/api/accounts/{idnumber}")
        if response.status_code == httpx2.codes.NOT_FOUND:
            return None
        with _parsing_response():
            return _parse_candidate(response.json())

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Find accounts with a matching username, e-mail address, first name or last name."""
        matches = []
        for person in sought:
            criteria = {"username": person.username, "email": person.email, "lastname": person.last_name}
            criteria |= {"firstname": person.first_name}
            params = {name: value for name, value in criteria.items() if value}
            accounts: list[Candidate] = []
            if params:
                response = await self._send("GET", "/api/accounts", params=params)
                with _parsing_response():
                    accounts = [_parse_candidate(account) for account in response.json()["accounts"]]
            elif by_key := await self.find_account(person.idnumber):
                accounts = [by_key]
            matches.append(accounts)
        return matches

    def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts."""
        return self.list_accounts("")

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of the accounts whose idnumber starts with ``prefix``."""
        return self._list("accounts", prefix, _parse_candidate)

    async def list_training(
        self, prefix: str, idnumbers: Sequence[str] = ()
    ) -> AsyncIterator[Sequence[ObservedTraining]]:
        """Yield pages of the training of the accounts whose idnumber starts with ``prefix``, or of ``idnumbers``."""
        for start in sorted(set(idnumbers)) or [prefix]:
            async for page in self._list("training", start, _parse_training):
                yield [record for record in page if not idnumbers or record.idnumber == start]

    async def _list(self, part: str, prefix: str, parse: Callable[[Json], Item]) -> AsyncIterator[Sequence[Item]]:
        after = ""
        while True:
            response = await self._send("GET", f"/api/listing/{part}", params={"prefix": prefix, "after": after})
            with _parsing_response():
                body = response.json()
                page, after = [parse(item) for item in body["items"]], body["next"]
            yield page
            if not after:
                return

    async def close(self) -> None:
        """Close the connection pool."""
        await self._client.aclose()

    async def _send_operations(self, operations: Sequence[Mapping[str, Any]]) -> list[OperationResult]:
        calls = [
            operations[first : first + MAX_OPERATIONS_PER_CALL]
            for first in range(0, len(operations), MAX_OPERATIONS_PER_CALL)
        ]
        return [result for batch in calls for result in await self._post(batch)]

    async def _post(self, operations: Sequence[Mapping[str, Any]]) -> list[OperationResult]:
        response = await self._send("POST", "/api/operations", json={"operations": operations})
        with _parsing_response():
            results = [
                OperationResult("applied" if item["status"] == "applied" else "rejected", item["code"])
                for item in response.json()["answers"]
            ]
        if len(results) != len(operations):
            raise LmsUnavailableError("the LMS returned the wrong number of results")
        return results

    async def _send(self, method: str, path: str, **options: Any) -> httpx2.Response:  # noqa: ANN401
        try:
            response = await self._client.request(method, path, **options)
        except httpx2.HTTPError as error:
            raise create_connection_error("the LMS did not respond", error) from error
        is_not_found = method == "GET" and response.status_code == httpx2.codes.NOT_FOUND
        if response.is_success or is_not_found:
            return response
        if response.status_code == httpx2.codes.UNAUTHORIZED:
            raise LmsMisconfiguredError("the LMS rejected the token (HTTP 401). Check 'lms.token_file'", "unauthorised")
        raise_for_refusal(response)
        raise LmsUnavailableError(f"the LMS returned HTTP {response.status_code}")


@contextmanager
def _parsing_response() -> Iterator[None]:
    """Treat a response of unexpected shape, such as a proxy's page, as an unknown outcome."""
    try:
        yield
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise LmsUnavailableError(f"the response is not from the LMS ({type(error).__name__})") from None


def _parse_candidate(payload: Json) -> Candidate:
    return Candidate(
        lms_id=str(payload["id"]),
        idnumber=payload["idnumber"],
        username=payload["username"],
        first_name=payload["firstname"],
        last_name=payload["lastname"],
        email=payload["email"],
        suspended=bool(payload["suspended"]),
        fields={"account_type": payload["account_type"], **payload["fields"]},
    )


def _parse_training(payload: Json) -> ObservedTraining:
    return ObservedTraining(
        payload["idnumber"], payload["kind"], payload["reference"], payload["completed_on"], payload["expires_on"] or ""
    )


def _account_payload(operation: str, account: Account) -> Json:
    core_fields = {"auth": account.auth}
    if "middle_names" not in account.unknown:
        core_fields["middlename"] = account.middle_names
    return {
        "operation": operation,
        "idnumber": account.idnumber,
        "username": account.username,
        "firstname": account.first_name,
        "lastname": account.last_name,
        "email": account.email,
        "account_type": account.account_type,
        "fields": core_fields | {field.name: field.value for field in account.known_fields},
    }


def _completion_payload(item: Certification) -> Json:
    return {
        "operation": "record_completion",
        "idnumber": item.idnumber,
        "certification": item.certification,
        "completed_on": item.completed_on,
        "expires_on": item.expires_on or None,
    }


def _evidence_payload(item: Evidence) -> Json:
    return {
        "operation": "add_evidence",
        "idnumber": item.idnumber,
        "reference": item.reference,
        "name": item.name,
        "completed_on": item.completed_on,
        "expires_on": item.expires_on or None,
    }


def _hierarchy_payload(item: HierarchyItem) -> Json:
    return {
        "operation": "put_hierarchy",
        "kind": item.kind,
        "idnumber": item.idnumber,
        "full_name": item.full_name,
        "parent": item.parent,
    }


def _job_payload(item: JobAssignment) -> Json:
    return {
        "operation": "put_job",
        "idnumber": item.account,
        "job": item.idnumber,
        "full_name": item.full_name,
        "start": item.start,
        "end": item.end,
        "organisation": item.organisation,
        "position": item.position,
        "manager": item.manager,
        "manager_job": item.manager_job,
        "unknown": sorted(item.unknown),
    }
