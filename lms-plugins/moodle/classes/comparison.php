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
 * Compares users' course completions with their ledgers, and stores the differences. Callers hold the lock.
 *
 * Moodle has no modification time for completions and no event for a changed or deleted one, so all are compared.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class comparison {
    /** @var int Users in one comparison. */
    public const USERS_PER_BATCH = 200;

    /** @var int A call starts no further batch after this time. */
    public const SECONDS_PER_CALL = 4;

    /** @var int A reset deletes rows in several steps outside a transaction, so a removal is read twice. */
    private const REREAD_SECONDS = 1;

    /**
     * Brings the ledgers of users who are not deleted up to date.
     *
     * @param array $userids
     * @return array the ledgers that have records, by user id and course id
     */
    public static function run(array $userids): array {
        if (!$userids) {
            return [];
        }
        [$ledgers, $hasremovals] = self::observe($userids);
        if ($hasremovals) {
            sleep(self::REREAD_SECONDS);
            [$ledgers] = self::observe($userids);
        }
        writes::run_atomically(function () use ($ledgers): void {
            foreach (array_merge(...array_map('array_values', $ledgers)) as $ledger) {
                $chosen = $ledger->choose_current();
                $isrestorable = !$ledger->timeshown && $chosen?->origin === 'bridge';
                $isrestorable ? course_progress::apply($ledger) : $ledger->save();
            }
        });
        return $ledgers;
    }

    /**
     * Returns a ledger that is about to be written, read again if the course has changed since it was compared.
     *
     * @param ledger $ledger
     * @return ledger
     */
    public static function confirm(ledger $ledger): ledger {
        global $DB;
        [$userid, $courseid] = [$ledger->userid, $ledger->course->id];
        $time = $DB->get_field('course_completions', 'timecompleted', ['userid' => $userid, 'course' => $courseid]);
        return max(0, (int) $time) === $ledger->timeshown ? $ledger : self::run([$userid])[$userid][$courseid];
    }

    /**
     * Marks the completions of a course that have just been deleted as reset. This needs no lock.
     *
     * @param int $courseid
     * @param int $userid 0 for all users
     */
    public static function record_reset(int $courseid, int $userid = 0): void {
        global $DB;
        $where = "courseid = ? AND state = 'current' AND userid " . ($userid ? '= ?' : '> ?') . "
                  AND completionid NOT IN (SELECT id FROM {course_completions} WHERE course = ? AND timecompleted > 0)";
        $DB->set_field_select(ledger::TABLE, 'state', ledger::RESET, $where, [$courseid, $userid, $courseid]);
    }

    /**
     * Returns the ledgers as they should be now, and whether a person seems to have removed a completion.
     *
     * @param array $userids
     * @return array
     */
    private static function observe(array $userids): array {
        global $DB;
        self::handle_unlocked_courses($userids);
        $stored = $completions = [];
        foreach ($DB->get_records_list(ledger::TABLE, 'userid', $userids) as $row) {
            $stored[$row->userid][$row->courseid][] = $row;
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT cc.id, cc.userid, cc.course, cc.timecompleted,
                       CASE WHEN EXISTS (SELECT 1 FROM {course_completion_crit_compl} m
                                          WHERE m.userid = cc.userid AND m.course = cc.course
                                                AND m.timecompleted = cc.timecompleted) THEN 1 ELSE 0 END AS earned
                  FROM {course_completions} cc
                 WHERE cc.userid $in AND cc.timecompleted > 0";
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $completions[$row->userid][$row->course] = $row;
        }
        $archive = recompletion::load_archive($userids);
        $courses = courses::load();
        $ledgers = [];
        $hasremovals = false;
        foreach ($userids as $userid) {
            $known = ($stored[$userid] ?? []) + ($completions[$userid] ?? []) + ($archive[$userid] ?? []);
            foreach (array_keys(array_intersect_key($known, $courses)) as $courseid) {
                $ledger = new ledger($userid, $courses[$courseid], $stored[$userid][$courseid] ?? []);
                $ledgers[$userid][$courseid] = $ledger;
                $completion = $completions[$userid][$courseid] ?? self::describe_missing($ledger);
                $hasremovals = $ledger->observe($completion, $archive[$userid][$courseid] ?? []) || $hasremovals;
            }
        }
        return [$ledgers, $hasremovals];
    }

    /**
     * Returns whether the criteria that earned a missing completion are still there, as hascriteria.
     *
     * @param ledger $ledger
     * @return \stdClass|null
     */
    private static function describe_missing(ledger $ledger): ?\stdClass {
        global $DB;
        $current = $ledger->get_current();
        return !$current ? null : (object) ['hascriteria' => $DB->record_exists('course_completion_crit_compl', [
            'userid' => $ledger->userid, 'course' => $ledger->course->id, 'timecompleted' => $current->timecompleted,
        ])];
    }

    /**
     * Finds courses that have lost all their completions at once, which removes nobody's training.
     *
     * Unlocking a course's completion settings does that, without an event. Moodle then completes the course again for
     * those who meet its criteria, and run() puts the bridge's copies back.
     *
     * @param array $userids
     */
    private static function handle_unlocked_courses(array $userids): void {
        global $DB;
        $islost = "state = 'current' AND NOT EXISTS (SELECT 1 FROM {course_completions} cc WHERE cc.id = completionid)";
        [$in, $params] = $DB->get_in_or_equal($userids);
        foreach ($DB->get_fieldset_select(ledger::TABLE, 'DISTINCT courseid', "userid $in AND $islost", $params) as $courseid) {
            $lostids = $DB->get_fieldset_select(ledger::TABLE, 'completionid', "courseid = ? AND $islost", [$courseid]);
            $isolder = 'course = ? AND id < ?';
            if (count($lostids) > 1 && !$DB->record_exists_select('course_completions', $isolder, [$courseid, max($lostids)])) {
                $where = "courseid = ? AND origin = 'bridge' AND $islost";
                $DB->set_field_select(ledger::TABLE, 'state', ledger::HISTORY, $where, [$courseid]);
                $DB->set_field_select(ledger::TABLE, 'state', ledger::RESET, "courseid = ? AND $islost", [$courseid]);
            }
        }
    }
}
