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

namespace local_esrbridge\task;

use local_esrbridge\comparison;
use local_esrbridge\competencies;
use local_esrbridge\course_progress;
use local_esrbridge\courses;
use local_esrbridge\ledger;
use local_esrbridge\links;
use local_esrbridge\recorded_work;
use local_esrbridge\reminders;
use local_esrbridge\renewal_obstacles;
use local_esrbridge\reset_message;
use local_esrbridge\reset_queue;
use local_esrbridge\resets;
use local_esrbridge\setup;
use local_esrbridge\writes;

/**
 * Resets the managed accounts' courses whose training is due, lets ratings lapse, and reminds learners.
 * It works while the bridge is down.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class expire_training extends \core\task\scheduled_task {
    /** @var int Few, because the bridge waits for the lock meanwhile. */
    private const USERS_PER_BATCH = 20;

    /** @var int The task has time to wait for the bridge. */
    private const LOCK_WAIT_SECONDS = 600;

    /** @var int The courses that could not be updated in this run. */
    private int $failures = 0;

    /**
     * Returns the task's name.
     *
     * @return string
     */
    public function get_name(): string {
        return get_string('taskexpire', 'local_esrbridge');
    }

    /**
     * Runs the task. One user's failure does not stop the others, but fails the task.
     */
    public function execute(): void {
        if (!setup::is_done()) {
            return;
        }
        $this->failures = 0;
        writes::run_locked(courses::remember_periods(...), self::LOCK_WAIT_SECONDS);
        $due = [];
        foreach (array_chunk(comparison::list_users(), self::USERS_PER_BATCH) as $userids) {
            $due += writes::run_locked(fn() => $this->update_users($userids), self::LOCK_WAIT_SECONDS);
        }
        reset_message::retry();
        $due = reset_queue::select_allowed($due);
        $admitted = writes::run_locked(fn() => reset_queue::admit($due), self::LOCK_WAIT_SECONDS);
        foreach (array_chunk(array_unique(array_column($admitted, 'userid')), self::USERS_PER_BATCH) as $userids) {
            writes::run_locked(fn() => $this->reset_users($userids, $admitted), self::LOCK_WAIT_SECONDS);
        }
        competencies::lapse_notes();
        recorded_work::delete_old();
        $this->failures += reminders::run();
        array_map(renewal_obstacles::remember(...), array_keys(courses::load()));
        if ($this->failures) {
            throw new \moodle_exception('taskfailed', 'local_esrbridge', '', $this->failures);
        }
    }

    /**
     * Updates the users' courses, and returns the resets that are due in managed accounts.
     *
     * @param array $userids
     * @return array
     */
    private function update_users(array $userids): array {
        $ledgers = comparison::list_ledgers($userids);
        foreach ($ledgers as $ledger) {
            $isright = $ledger->choose_current() === $ledger->get_current();
            $this->write($isright ? $ledger : comparison::confirm($ledger), course_progress::apply(...));
        }
        $managed = links::list_managed($userids);
        return reset_queue::list_due(array_filter($ledgers, fn($ledger) => in_array($ledger->userid, $managed)));
    }

    /**
     * Does the users' admitted resets that are still due. The lock was free since they were listed.
     *
     * @param array $userids
     * @param array $admitted
     */
    private function reset_users(array $userids, array $admitted): void {
        foreach (comparison::list_ledgers(links::list_managed($userids)) as $ledger) {
            if (array_intersect_key(reset_queue::list_due([$ledger]), $admitted)) {
                $record = $ledger->get_due();
                $isdone = $this->write($ledger, function (ledger $ledger) use ($record): void {
                    resets::perform($ledger, $record);
                    course_progress::apply($ledger);
                });
                if ($isdone) {
                    reset_message::send($ledger, $record);
                }
            }
        }
        comparison::run($userids); // Their course pages now have more to list.
    }

    /**
     * Passes a ledger to a function in a transaction, and counts a failure.
     *
     * @param ledger $ledger
     * @param callable $function
     * @return bool whether it succeeded
     */
    private function write(ledger $ledger, callable $function): bool {
        try {
            writes::run_atomically(fn() => $function($ledger));
            return true;
        } catch (\Throwable $error) {
            mtrace("User $ledger->userid, course {$ledger->course->id}: " . get_class($error) . " in {$error->getFile()}");
            $this->failures++;
            return false;
        }
    }
}
