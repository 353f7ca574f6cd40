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

use core\event\base as event;

/**
 * Compares a learner soon after their work or marks have changed, so that their course page seldom has to.
 * It happens at the end of the request if the lock is free, and otherwise in cron.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class work_checks {
    /** @var string[] The events that say that a learner has begun or finished something, or has been assessed. */
    private const EVENTS = [
        \core\event\course_completed::class, \core\event\course_module_completion_updated::class, \core\event\user_graded::class,
        \mod_assign\event\assessable_submitted::class, \mod_assign\event\submission_graded::class,
        \mod_assign\event\workflow_state_updated::class, \mod_assign\event\submission_status_updated::class,
        \mod_quiz\event\attempt_submitted::class, \mod_quiz\event\question_manually_graded::class,
        \mod_quiz\event\attempt_graded::class, \mod_quiz\event\attempt_deleted::class, \mod_scorm\event\attempt_deleted::class,
        \mod_quiz\event\attempt_started::class, \mod_assign\event\submission_created::class,
        \mod_assign\event\submission_updated::class, \mod_scorm\event\sco_launched::class,
        \mod_lesson\event\lesson_ended::class, \mod_h5pactivity\event\statement_received::class,
        \mod_choice\event\answer_created::class, \mod_feedback\event\response_submitted::class,
        \local_recompletion\event\completion_reset::class,
    ];

    /** @var int A teacher is back in the gradebook within this time of saving it. */
    private const SAVING_SECONDS = 120;

    /** @var int Each night compares everyone, so older work has been judged. */
    private const RECENT_SECONDS = 2 * DAYSECS;

    /** @var int The user who is checked when this request ends, or 0. A teacher must not wait for a whole class. */
    private static int $userid = 0;

    /**
     * Asks for a check if an event calls for one. Moodle calls this for every event, so most return without a query.
     *
     * @param event $event
     */
    public static function observe(event $event): void {
        if ($event instanceof \core\event\grade_report_viewed) {
            self::check_saved_marks($event->courseid);
            return;
        }
        if ($event instanceof \mod_facetoface\event\take_attendance) {
            self::check_class($event->courseid, $event->objectid);
            return;
        }
        if (!array_filter(self::EVENTS, fn($class) => $event instanceof $class) || during_initial_install() || !setup::is_done()) {
            return;
        }
        $userid = (int) ($event->relateduserid ?: $event->userid);
        $isfirst = $event instanceof \core\event\course_completed && links::list_managed([$userid]);
        if ($isfirst || work_recorder::has_training($userid, $event->courseid)) {
            self::request($userid);
        }
    }

    /**
     * Asks for a user to be checked.
     *
     * @param int $userid
     */
    public static function request(int $userid): void {
        if (CLI_SCRIPT && writes::is_running()) {
            return; // The nightly resets regrade thousands of learners, and compare them afterwards.
        }
        if (CLI_SCRIPT || WS_SERVER || (self::$userid && self::$userid !== $userid)) {
            self::queue($userid);
        } else if (!self::$userid) {
            self::$userid = $userid;
            \core_shutdown_manager::register_function(self::finish_request(...), [$userid]);
        }
    }

    /**
     * Returns whether a check of a user waits for cron. Work in one course can renew another, so any counts.
     *
     * @param int $userid
     * @return bool
     */
    public static function is_queued(int $userid): bool {
        global $DB;
        $where = 'classname = ? AND ' . $DB->sql_compare_text('customdata', 100) . ' = ?';
        $task = self::create_task($userid);
        return $DB->record_exists_select('task_adhoc', $where, ['\\' . $task::class, $task->get_custom_data_as_string()]);
    }

    /**
     * Returns whether a user may have done something in a course, or its modules, that no check has seen.
     * Moodle raises no event for a package's time or bookmark, a tick of the whole course, or a rating that changes no grade.
     *
     * @param ledger $ledger
     * @return bool
     */
    public static function may_have_missed_work(ledger $ledger): bool {
        global $DB;
        $israted = 'w.kind = ? AND EXISTS (SELECT 1 FROM {context} x JOIN {rating} r ON r.contextid = x.id
                     WHERE x.contextlevel = ? AND x.instanceid = w.cmid AND r.itemid = w.itemid AND r.timemodified > ?)';
        $sql = "SELECT 1
                  FROM {course} c
                 WHERE (c.id = ? OR c.id IN (SELECT courseinstance FROM {course_completion_criteria} WHERE course = ?))
                       AND (EXISTS (SELECT 1 FROM {local_esrbridge_result} w
                                     WHERE w.userid = ? AND w.courseid = c.id AND (w.timecreated > ? OR ($israted)))
                            OR EXISTS (SELECT 1 FROM {course_completion_crit_compl} m
                                        WHERE m.userid = ? AND m.course = c.id AND m.timecompleted > ?))";
        $since = time() - self::RECENT_SECONDS;
        $rating = [recorded_work::CONTRIBUTION, CONTEXT_MODULE, $since];
        $params = [$ledger->course->id, $ledger->course->id, $ledger->userid, $since, ...$rating, $ledger->userid, $since];
        return $DB->record_exists_sql($sql, $params);
    }

    /**
     * Checks a user. Throws "locktimeout" if the lock stays taken.
     *
     * @param int $userid
     * @param int $waitseconds
     */
    public static function run(int $userid, int $waitseconds): void {
        global $DB;
        courses::load(true);
        $userids = $DB->get_fieldset('user', 'id', ['id' => $userid, 'deleted' => 0]);
        writes::run_locked(function () use ($userids): void {
            foreach (comparison::list_ledgers($userids) as $ledger) {
                writes::run_atomically(fn() => certificates::update($ledger));
            }
        }, $waitseconds);
    }

    /**
     * Checks a user now if that means no waiting. Cron reports any other failure, where it cannot spoil a page.
     *
     * @param int $userid
     * @return bool false if it is left to cron
     */
    public static function run_or_queue(int $userid): bool {
        try {
            self::run($userid, 0);
            return true;
        } catch (\Throwable) {
            self::queue($userid);
            return false;
        }
    }

    /**
     * Compares users for a page, unless that would mean waiting for the bridge.
     *
     * @param array $userids
     * @return array|null as comparison::run() returns them
     */
    public static function compare_if_free(array $userids): ?array {
        try {
            return writes::run_locked(fn() => comparison::run($userids), 0);
        } catch (\moodle_exception $error) {
            return $error->errorcode === 'locktimeout' ? null : throw $error;
        }
    }

    /**
     * Checks a user at the end of a request, unless that has failed and is about to be rolled back.
     *
     * @param int $userid
     */
    private static function finish_request(int $userid): void {
        global $DB;
        if (!$DB->is_transaction_started()) {
            self::run_or_queue($userid);
        }
    }

    /**
     * Asks for a check of the learners whose marks were just saved. The gradebook raises no event for an unchanged value.
     *
     * @param int $courseid
     */
    private static function check_saved_marks(int $courseid): void {
        global $DB;
        if (!has_capability('moodle/grade:edit', \context_course::instance($courseid))) {
            return;
        }
        $sql = "SELECT DISTINCT g.userid
                  FROM {grade_items} i
                  JOIN {grade_grades} g ON g.itemid = i.id AND (g.timemodified >= ? OR g.overridden >= ?)
                  JOIN {local_esrbridge_record} r ON r.userid = g.userid AND r.courseid = i.courseid
                 WHERE i.courseid = ?";
        $since = time() - self::SAVING_SECONDS;
        foreach ($DB->get_fieldset_sql($sql, [$since, $since, $courseid]) as $userid) {
            self::request($userid);
        }
    }

    /**
     * Asks for a check of the learners on a session's register. Attending again changes neither their grade nor their tick.
     *
     * @param int $courseid
     * @param int $sessionid
     */
    private static function check_class(int $courseid, int $sessionid): void {
        global $DB;
        $where = 'sessionid = ? AND userid IN (SELECT userid FROM {local_esrbridge_record} WHERE courseid = ?)';
        foreach ($DB->get_fieldset_select('facetoface_signups', 'userid', $where, [$sessionid, $courseid]) as $userid) {
            self::request($userid);
        }
    }

    /**
     * Leaves a check to cron, unless it has the same one already.
     *
     * @param int $userid
     */
    private static function queue(int $userid): void {
        \core\task\manager::queue_adhoc_task(self::create_task($userid), true);
    }

    /**
     * Returns the task for a check.
     *
     * @param int $userid
     * @return task\check_completion
     */
    private static function create_task(int $userid): task\check_completion {
        $task = new task\check_completion();
        $task->set_custom_data(['userid' => $userid]);
        return $task;
    }
}
