"""What every row of the table checks: the advice that is shown, that the issue ends, and that nothing true is lost."""

from collections.abc import Collection
from datetime import date

from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import IssueKind
from tests.acceptance.trust import CERTIFICATIONS, SAFEGUARDING, Trust

WHY = ("--why", "as advised")

_checked_kinds: set[IssueKind] = set()


class Case:
    """One incident or task at a trust, from its cause to its end."""

    def __init__(self, kind: IssueKind, trust: Trust) -> None:
        self.kind, self.trust = kind, trust
        self._was_shown = False
        self.bystander = ""

    def go_live(self, count: int = 1) -> list[str]:
        """Run the first night, and return ``count`` employees. One more, a trained bystander, must come to no harm."""
        people = [self.trust.employ() for _ in range(count)]
        self.bystander = self.trust.employ()
        self.trust.esr.add(self.bystander, SAFEGUARDING, self.trust.ago(100))
        self.trust.run_nights()
        return people

    def expect(
        self, *advice: str, code: str | None = None, runbook: str = "", beside: Collection[IssueKind] = ()
    ) -> list[dict]:
        """Check that the issue is open, and return its tasks.

        Each of ``advice`` quotes the status or one of the tasks, and ``runbook`` the runbook. No kind may be open but
        those ``beside`` it.
        """
        issues, tasks = self.list_open()
        assert {item["what"] for item in (*issues, *tasks)} == {self.kind, *beside}, _describe(issues, tasks)
        own = [item for item in (*issues, *tasks) if item["what"] == self.kind and code in (None, item["code"])]
        shown = " ".join(f"{item.get('text', '')} {item['advice']}" for item in own)
        assert advice, "a row quotes the advice that it follows"
        for words in advice:
            assert words in shown, _describe(issues, tasks)
        assert runbook in " ".join(self.kind.declaration.runbook.split())
        self._was_shown = True
        own_tasks = [task for task in tasks if task in own]
        if own_tasks and self.kind not in _checked_kinds:
            _checked_kinds.add(self.kind)
            self._check_common_answers(own_tasks)
        return own_tasks

    def _check_common_answers(self, tasks: list[dict]) -> None:
        """Any task can be set aside and brought back, and one that takes a yes or a no is among the approvals."""
        if holds := {task["hold"] for task in tasks} - {""}:
            assert holds <= {hold["id"] for hold in self.trust.run("approvals list", "--json", code=None)["holds"]}
        self.trust.run("tasks set-aside", self.kind, *WHY, "--json")
        issues, left = self.list_open()
        assert self.kind not in [item["what"] for item in (*issues, *left) if item.get("category") != "incident"]
        self.trust.run("tasks set-aside", self.kind, "--undo", *WHY, "--json")
        assert {task["key"] for task in tasks} <= {task["key"] for task in self.list_open()[1]}

    def list_open(self) -> tuple[list[dict], list[dict]]:
        """Return the status's incidents and tasks, and the list of tasks."""
        status = self.trust.run("status", "--json", code=None)["trusts"][self.trust.vpd]
        issues = [issue for issue in status["needs_somebody"] if issue["category"] != Category.NOTE]
        has_tasks = status.get("tasks", {"open": True})["open"]
        return issues, self.trust.run("tasks list", "--json")["tasks"] if has_tasks else []

    def assert_trained(self, person: str, competence_id: str, *days: date) -> None:
        """Check that the LMS and ESR each hold exactly these days of training."""
        certification, _ = CERTIFICATIONS[competence_id]
        in_lms = sorted(self.trust.lms.completions(self.trust.account(person), certification))
        assert (in_lms, self.trust.esr.days(person, competence_id)) == (sorted(days), sorted(days))

    def assert_ended(self) -> None:
        """The table calls this when the row returns."""
        assert self._was_shown, "the row never called `expect`"
        issues, tasks = self.list_open()
        assert not issues + tasks, _describe(issues, tasks)
        if self.bystander:
            assert not self.trust.lms.account(self.trust.account(self.bystander)).suspended
            self.assert_trained(self.bystander, SAFEGUARDING, self.trust.ago(100))


def _describe(issues: list[dict], tasks: list[dict]) -> str:
    lines = [f"status: {issue['what']} [{issue['code']}] {issue['advice']}" for issue in issues]
    lines += [f"task: {task['what']} [{task['code']}] {task['text']} {task['advice']}" for task in tasks]
    return "\n".join(lines) or "nothing is open"
