<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Records, withdraws and corrects completions. Callers hold the lock.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class completions {
    /** @var array The result of people::by_key(). */
    private array $users;

    /** @var \stdClass[] The courses by ID number. */
    private array $courses;

    /** @var array The ledgers by user id and course id. */
    private array $ledgers;

    /** @var enrolments The users' enrolments. */
    private enrolments $enrolments;

    /** @var badge_forecast|null In a preview, the badges that the rows so far would earn. */
    private ?badge_forecast $badges;

    /**
     * Compares the users of a call's rows, so that a person's earlier change is not taken for the bridge's.
     *
     * @param array $rows
     * @param bool $ispreview whether to write nothing, and take an unknown user for a new one
     */
    public function __construct(
        array $rows,
        /** @var bool Whether to write nothing. */
        private readonly bool $ispreview = false
    ) {
        $this->users = people::by_key(array_column($rows, 'user'));
        $userids = array_column(array_filter($this->users), 'id');
        foreach ($ispreview ? $rows : [] as $index => $row) {
            $this->users[$row['user']] ??= (object) ['id' => -1 - $index];
        }
        $this->courses = courses::by_idnumber();
        $this->ledgers = comparison::run($userids);
        $this->enrolments = new enrolments($userids);
        $this->badges = $ispreview ? new badge_forecast() : null;
    }

    /**
     * Records a completion.
     *
     * @param array $row user (the key), course (its ID number), completed and expires (the last valid day, or empty)
     * @return array the outcome (certified, history, held or refused) and enrols
     */
    public function record(array $row): array {
        $write = fn(ledger $ledger, int $time) => $this->record_day($ledger, $time, clock::midnight($row['expires']));
        return $this->run($row, $write) + ['enrols' => false, 'emails' => 0];
    }

    /**
     * Withdraws a completion. An earlier one that is still valid becomes current again.
     *
     * @param array $row user, course and completed
     * @return array the outcome: withdrawn, absent or refused
     */
    public function withdraw(array $row): array {
        return $this->run($row, function (ledger $ledger) use ($row): array {
            competencies::delete_notes($ledger, $row['completed']);
            $record = $ledger->get_present()[$row['completed']] ?? null;
            if (!$record) {
                return writes::outcome('absent');
            }
            self::remove($ledger, $record, ledger::WITHDRAWN);
            if (!$ledger->get_present()) {
                enrolments::remove_if_unused($ledger->userid, $ledger->course->id);
            }
            return writes::outcome('withdrawn');
        });
    }

    /**
     * Applies a person's correction of a record.
     *
     * @param \stdClass $stored
     * @param int $time the right time of completion, or 0 if the training did not take place
     */
    public static function correct(\stdClass $stored, int $time): void {
        $ledger = comparison::run([$stored->userid])[$stored->userid][$stored->courseid] ?? null;
        $record = $ledger?->get_present()[clock::day($stored->timecompleted)] ?? null;
        if (!$record || clock::day($time) === clock::day($record->timecompleted)) {
            return;
        }
        writes::run_atomically(function () use ($ledger, $record, $time): void {
            if ($time) {
                $ledger->move($record, $time);
                course_progress::apply($ledger);
            } else {
                self::remove($ledger, $record, ledger::REMOVED);
            }
            event\training_corrected::create_for($ledger, clock::day($record->timecompleted), clock::day($time))->trigger();
        });
    }

    /**
     * Removes a record. If it is what the user's work had completed, the course is reset, or Moodle would complete it again.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @param string $state
     */
    private static function remove(ledger $ledger, \stdClass $record, string $state): void {
        $isearned = $record->origin !== 'bridge' && $record->state !== ledger::RESET;
        $ledger->remove($record, $state);
        $earlier = $ledger->get_own();
        if ($record->basis === basis::UNKNOWN && $earlier?->state === ledger::RESET && !$ledger->get_rules()->is_due($earlier)) {
            $earlier->state = ledger::HISTORY; // What looked like its reset was a recalculation.
        }
        if ($isearned && $ledger->timeshown && !$ledger->has_own_work()) {
            resets::clear_removed($ledger, $record);
        }
        course_progress::apply($ledger);
    }

    /**
     * Finds a row's ledger, and passes it and the row's time to a function that returns the outcome.
     *
     * @param array $row
     * @param callable $function
     * @return array
     */
    private function run(array $row, callable $function): array {
        $course = $this->courses[$row['course']] ?? null;
        $time = clock::midnight($row['completed']);
        $code = people::check_key($this->users, $row['user']) ?: ($course ? '' : 'unknown-certification');
        if ($code = $code ?: ($time > 0 && (empty($row['expires']) || clock::is_day($row['expires'])) ? '' : 'date-invalid')) {
            return writes::refuse($code);
        }
        $userid = $this->users[$row['user']]->id;
        $ledger = $this->ledgers[$userid][$course->id] ??= new ledger($userid, $course);
        if ($this->ispreview) {
            return $function($ledger, $time);
        }
        $ledger = $this->ledgers[$userid][$course->id] = comparison::confirm($ledger);
        $outcome = writes::run_row(fn() => $function($ledger, $time));
        if ($outcome['code'] === 'write-failed') {
            $this->ledgers[$userid] = comparison::run([$userid])[$userid] ?? [];
        }
        return $outcome;
    }

    /**
     * Records a day, or gives a copy of that day a new expiry.
     *
     * @param ledger $ledger
     * @param int $time
     * @param int $timelimit
     * @return array
     */
    private function record_day(ledger $ledger, int $time, int $timelimit): array {
        if ($existing = $ledger->get_present()[clock::day($time)] ?? null) {
            if ($existing->origin !== 'bridge' || $existing->timelimit == $timelimit) {
                return writes::outcome('held');
            }
            $existing->timelimit = $timelimit;
            $ledger->update_expiry($existing);
            if (!$this->ispreview) {
                course_progress::apply($ledger);
            }
            return writes::outcome('held');
        }
        $record = $ledger->create_record($time, 'bridge', $timelimit);
        $enrols = !$this->enrolments->has($ledger->userid, $ledger->course->id);
        if ($code = $this->check_record($ledger, $record, $enrols)) {
            return writes::refuse($code);
        }
        $ledger->add($record);
        if ($enrols) {
            $this->enrolments->add($ledger->userid, $ledger->course->id, $this->ispreview);
        }
        if (!$this->ispreview) {
            course_progress::apply($ledger);
        }
        $effects = ['enrols' => $enrols, 'emails' => $this->badges?->add_training($ledger) ?? 0];
        return writes::outcome($ledger->choose_valid() === $record ? 'certified' : 'history') + $effects;
    }

    /**
     * Returns the code for why a new record cannot be added, or an empty string.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @param bool $enrols
     * @return string
     */
    private function check_record(ledger $ledger, \stdClass $record, bool $enrols): string {
        $isnewest = $record->timecompleted > ($ledger->get_newest()->timecompleted ?? 0);
        return match (true) {
            $record->timecompleted > time() => 'date-in-future',
            $isnewest && $ledger->get_rules()->has_expired($record) => 'run-out',
            !$ledger->course->enablecompletion => 'completion-off',
            $enrols && !$this->enrolments->get_instance($ledger->course->id) => 'cannot-enrol',
            default => '',
        };
    }
}
