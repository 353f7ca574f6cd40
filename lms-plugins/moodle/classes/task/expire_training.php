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
use local_esrbridge\setup;
use local_esrbridge\writes;

/**
 * Resets the courses whose training is due, and lets ratings lapse. It does not depend on the bridge.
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
        global $DB;
        if (!setup::is_done()) {
            return;
        }
        courses::load(true);
        writes::run_locked(course_progress::count_retakes(...), self::LOCK_WAIT_SECONDS);
        $sql = "SELECT id
                  FROM {user}
                 WHERE deleted = 0 AND id IN (SELECT userid FROM {local_esrbridge_record}
                                               UNION
                                              SELECT cc.userid
                                                FROM {course_completions} cc
                                                JOIN {local_esrbridge_course} p ON p.courseid = cc.course
                                               WHERE cc.timecompleted > 0)
              ORDER BY id";
        $failures = 0;
        foreach (array_chunk($DB->get_fieldset_sql($sql), self::USERS_PER_BATCH) as $userids) {
            $failures += writes::run_locked(fn() => self::update_users($userids), self::LOCK_WAIT_SECONDS);
        }
        competencies::lapse_notes();
        if ($failures) {
            throw new \moodle_exception('taskfailed', 'local_esrbridge', '', $failures);
        }
    }

    /**
     * Updates the users' courses, and returns the number of failures.
     *
     * @param array $userids
     * @return int
     */
    private static function update_users(array $userids): int {
        $failures = 0;
        foreach (comparison::run($userids) as $ledgers) {
            foreach ($ledgers as $ledger) {
                try {
                    $ledger = $ledger->choose_current() === $ledger->get_current() ? $ledger : comparison::confirm($ledger);
                    writes::run_atomically(fn() => course_progress::apply($ledger));
                } catch (\Throwable $error) {
                    mtrace("User $ledger->userid, course {$ledger->course->id}: " . get_class($error) . " in {$error->getFile()}");
                    $failures++;
                }
            }
        }
        return $failures;
    }
}
