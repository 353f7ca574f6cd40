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
     * @var string Whether Moodle dated the completion cc: by a criterion, or as local_recompletion can when a mark is saved.
     *             That mark can be saved again in the minutes before cron checks the completion.
     */
    private const IS_EARNED = "
        EXISTS (SELECT 1 FROM {course_completion_crit_compl} m
                 WHERE m.userid = cc.userid AND m.course = cc.course AND m.timecompleted = cc.timecompleted)
        OR EXISTS (SELECT 1 FROM {assign_grades} g JOIN {assign} a ON a.id = g.assignment
                    WHERE g.userid = cc.userid AND a.course = cc.course
                          AND cc.timecompleted - g.timemodified BETWEEN -300 AND 30)";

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
        restored_ledgers::reconcile();
        packages::accept_retakes($userids);
        $courses = courses::load();
        [$ledgers, $hasremovals] = self::observe($userids, $courses);
        if ($hasremovals) {
            sleep(self::REREAD_SECONDS);
            [$ledgers] = self::observe($userids, $courses);
        }
        writes::run_atomically(function () use ($ledgers): void {
            foreach (array_merge(...array_map('array_values', $ledgers)) as $ledger) {
                $ledger->needsrepair ? course_progress::apply($ledger) : $ledger->save();
            }
        });
        return $ledgers;
    }

    /**
     * Brings users' ledgers up to date, and returns them in one list.
     *
     * @param array $userids
     * @return ledger[]
     */
    public static function list_ledgers(array $userids): array {
        return array_merge(...array_map('array_values', self::run($userids)));
    }

    /**
     * Returns the ids of the users who have a record, or a completion in a course that has an ID number.
     *
     * @return array
     */
    public static function list_users(): array {
        global $DB;
        $sql = "SELECT id
                  FROM {user}
                 WHERE deleted = 0 AND id IN (SELECT userid FROM {local_esrbridge_record}
                                               UNION
                                              SELECT cc.userid
                                                FROM {course_completions} cc
                                                JOIN {course} c ON c.id = cc.course AND c.idnumber <> ''
                                               WHERE cc.timecompleted > 0)
              ORDER BY id";
        return $DB->get_fieldset_sql($sql);
    }

    /**
     * Returns the ledgers that users would have with other periods and rules. They are not stored.
     *
     * @param array $userids
     * @param array $courses as courses::load() returns them
     * @param ledger_rules $rules
     * @return ledger[]
     */
    public static function preview(array $userids, array $courses, ledger_rules $rules): array {
        return array_merge(...array_map('array_values', self::observe($userids, $courses, $rules)[0]));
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
     * Returns the ledgers as they should be now, and whether a person seems to have removed a completion.
     *
     * @param array $userids
     * @param array $courses
     * @param ledger_rules|null $rules
     * @return array
     */
    private static function observe(array $userids, array $courses, ?ledger_rules $rules = null): array {
        global $DB;
        lost_completions::detect($userids);
        $stored = $completions = [];
        foreach ($DB->get_records_list(ledger::TABLE, 'userid', $userids) as $row) {
            $stored[$row->userid][$row->courseid][] = $row;
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT cc.id, cc.userid, cc.course, cc.timecompleted, CASE WHEN " . self::IS_EARNED . " THEN 1 ELSE 0 END AS earned
                  FROM {course_completions} cc
                 WHERE cc.userid $in AND cc.timecompleted > 0";
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $completions[$row->userid][$row->course] = $row;
        }
        $archive = recompletion::load_archive($userids);
        $criteria = new criteria_reader(array_keys($stored + $completions + $archive));
        $started = early_renewal::list_candidates($userids);
        $ledgers = [];
        $hasremovals = false;
        foreach ($userids as $userid) {
            $known = ($stored[$userid] ?? []) + ($completions[$userid] ?? []) + ($archive[$userid] ?? []);
            foreach (array_keys(array_intersect_key($known, $courses)) as $courseid) {
                $ledger = new ledger($userid, $courses[$courseid], $stored[$userid][$courseid] ?? [], $rules);
                $ledgers[$userid][$courseid] = $ledger;
                $completion = $completions[$userid][$courseid] ?? self::describe_missing($ledger);
                $ledger->criteria = $criteria->read($ledger);
                $observer = new ledger_observer($ledger, $completion, $archive[$userid][$courseid] ?? []);
                $hasremovals = $observer->observe() || $hasremovals;
                $canundo = isset($started[$userid][$courseid]) && early_renewal::list_undoable($ledger);
                renewal_progress::note($ledger, $courses, $canundo);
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
}
