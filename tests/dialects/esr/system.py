"""A small ESR that speaks any dialect. It uses none of the bridge's code, and never sees a profile."""

from collections import Counter
from copy import copy
from datetime import datetime, time

from tests.dialects.esr import answers, feed, files
from tests.dialects.esr.loading import Outcome, load_line
from tests.dialects.esr.records import Records

FEED_ROLES = ("full", "changes")


class SmallEsr:
    def __init__(self, dialect, folder, vpd):
        self.dialect = dialect
        self.records = Records()
        self.outcomes = []
        self.awaited_receipts = {}
        """For the name of each file without a receipt, what the receipt has to say."""
        self._vpd = vpd
        self._inbox = folder / vpd / "to-esr"
        self._outbox = folder / vpd / "from-esr"
        self._outbox.mkdir(parents=True, exist_ok=True)
        self._numbers = Counter()
        self._last_runs = {}
        self._snapshot = {}
        self._read_paths = set()
        self._answers = {}

    def send_feed(self, day):
        snapshot = feed.take_snapshot(self.records, self.dialect.feed)
        role = "changes" if self._snapshot and self.dialect.find_kind("changes") else "full"
        for kind in self.dialect.kinds:
            if kind.role != role:
                continue
            lines = feed.list_lines(kind, self._snapshot, snapshot)
            if not lines and self.dialect.feed.skips_quiet_nights:
                continue
            name, content = self._build_file(kind, day, lines, {})
            self._deliver(name, content)
            if self.dialect.find_kind("receipts"):
                self.awaited_receipts[name] = {"file_status": "SUCCESS", "records_failed": 0}
        self._snapshot = snapshot

    def receive_files(self, day, *, loses_answers=False):
        """Load and answer the bridge's new files."""
        paths = set(self._inbox.glob("[!.]*")) - self._read_paths
        for file in self._read_files("receipts", paths):
            self._check_receipt(file)
        for file in self._read_files("completions", paths):
            outcomes = self._load(file)
            self.outcomes += outcomes
            lines = answers.list_lines(self.dialect, file, outcomes)
            summary = answers.summarise(file, outcomes)
            self._answers[file.name] = self._build_file(self.dialect.find_kind("answers"), day, lines, summary)
            if not loses_answers:
                self.send_answer(file.name)
        assert paths <= self._read_paths, f"unknown files: {paths - self._read_paths}"

    def send_answer(self, completion_file):
        self._deliver(*self._answers[completion_file])

    def _read_files(self, role, paths):
        kind = self.dialect.find_kind(role)
        own_paths = [path for path in sorted(paths) if kind and files.parse_name(kind, path.name)]
        self._read_paths.update(own_paths)
        received = [files.read_file(kind, path, self._vpd) for path in own_paths]
        received.sort(key=lambda file: file.number or 0)
        for file in received:
            self._numbers[role] += 1
            assert file.number in (None, self._numbers[role]), f"{file.name} is out of sequence"
        return received

    def _check_receipt(self, file):
        [stated] = [line.facts for line in file.lines if line.layout.subject == "summary"]
        awaited = self.awaited_receipts.pop(stated["confirmed_file"], None)
        assert awaited, f"{file.name} confirms a file that needs no receipt"
        assert all(stated.get(fact, value) == value for fact, value in awaited.items()), f"{file.name} says {stated}"
        if number := file.parts.get("confirmed_seq"):
            assert f"0{number}." in stated["confirmed_file"], f"{file.name} repeats the wrong number"

    def _load(self, file):
        for position, line in enumerate(file.lines, 1):
            assert line.facts.get("record_position", position) == position, f"{file.name} misnumbers its records"
            assert line.facts.get("vpd_code", self._vpd) == self._vpd, f"{file.name} has another VPD"
        before = [copy(training) for training in self.records.training]
        outcomes = [load_line(self.records, self.dialect.loading, line) for line in file.lines]
        if self.dialect.answers.detail == "file_only" and not all(outcome.is_loaded for outcome in outcomes):
            self.records.training = before  # it could not say which records it had loaded
            return [Outcome(outcome.line, False, outcome.reason) for outcome in outcomes]
        return outcomes

    def _build_file(self, kind, day, lines, facts):
        is_feed = kind.role in FEED_ROLES
        counter = kind.counter or ("feed" if is_feed else kind.role)
        self._numbers[counter] += self.dialect.feed.number_step if is_feed else 1
        number = self._numbers[counter]
        run = datetime.combine(day, time(3, number % 60))
        parts = {
            "vpd": self._vpd,
            "date": run,
            "time": run,
            "seq": number,
            "group": kind.group,
            "job": f"J{number * 7}",
        }
        name = files.format_name(kind, facts | parts)
        header = {"file_name": name, "vpd": self._vpd, "sequence": number, "created": run, "current_run": run}
        header["previous_run"] = None if kind.role == "full" else self._find_last_run(counter)
        self._last_runs[counter] = run
        return name, files.format_file(kind.envelope, facts | header, lines)

    def _find_last_run(self, counter):
        """The first changes file follows the full file, even if it has a counter of its own."""
        return self._last_runs.get(counter) or self._last_runs.get(counter.replace("_changes", "_full"))

    def _deliver(self, name, content):
        partial = self._outbox / ".incoming.part"
        partial.write_bytes(content)
        partial.rename(self._outbox / name)
