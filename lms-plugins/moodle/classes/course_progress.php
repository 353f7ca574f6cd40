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

use core_privacy\local\request\approved_contextlist;

/**
 * Makes a course show what a user's ledger says: complete on a day, or ready to be taken again.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_progress {
    /** @var string[] Activities whose attempts are deleted through their privacy providers. */
    private const ATTEMPT_MODULES = ['scorm', 'h5pactivity', 'choice', 'feedback'];

    /** @var string[] A lesson's attempts. Its privacy provider would also delete a user's extra time. */
    private const LESSON_TABLES = ['lesson_attempts', 'lesson_branch', 'lesson_grades', 'lesson_timer'];

    /**
     * Updates the course completion and the rating, and saves the ledger.
     *
     * @param ledger $ledger
     * @param bool $keepsprogress whether the user's activities stay as they are if the course stops being complete
     */
    public static function apply(ledger $ledger, bool $keepsprogress = false): void {
        $chosen = $ledger->choose_current();
        $current = $ledger->get_current();
        if ($chosen && $chosen !== $current) {
            if ($current) {
                $current->state = ledger::HISTORY;
            }
            $chosen->state = ledger::CURRENT;
            $chosen->completionid = self::set_time($ledger, $chosen->timecompleted);
        } else if (!$chosen && $ledger->timeshown && $keepsprogress) {
            self::set_time($ledger, 0);
        } else if (!$chosen && $ledger->timeshown) {
            self::reset($ledger);
        }
        $ledger->save();
        competencies::update($ledger);
    }

    /**
     * Lets Moodle complete the courses that users have taken although transferred training had completed them.
     *
     * Moodle ignores the criteria of a complete course, so the next reset would delete that work. Callers hold the lock.
     */
    public static function count_retakes(): void {
        global $CFG, $DB;
        require_once($CFG->libdir . '/completionlib.php');
        $sql = "SELECT cc.id, cc.userid, cc.course, cc.timecompleted
                  FROM {local_esrbridge_record} r
                  JOIN {course_completions} cc ON cc.id = r.completionid AND cc.timecompleted = r.timecompleted
                 WHERE r.state = 'current' AND r.origin = 'bridge'
                       AND EXISTS (SELECT 1
                                     FROM {course_completion_crit_compl} m
                                     JOIN {course_completion_criteria} c ON c.id = m.criteriaid AND c.criteriatype = ?
                                    WHERE m.userid = r.userid AND m.course = r.courseid AND m.timecompleted * 1000 > r.noticedms)";
        foreach ($DB->get_records_sql($sql, [COMPLETION_CRITERIA_TYPE_ACTIVITY]) as $completion) {
            $ledger = new ledger($completion->userid, (object) ['id' => $completion->course]);
            writes::run_atomically(function () use ($DB, $ledger, $completion): void {
                aggregate_completions(self::set_time($ledger, 0));
                if (!$DB->get_field('course_completions', 'timecompleted', ['id' => $completion->id])) {
                    self::set_time($ledger, $completion->timecompleted);
                }
            });
        }
    }

    /**
     * Sets the time of completion, and returns the id of the row.
     *
     * Moodle's own function e-mails the learner, and its event lets other plugins issue certificates.
     *
     * @param ledger $ledger
     * @param int $time 0 for not complete
     * @return int
     */
    private static function set_time(ledger $ledger, int $time): int {
        global $DB;
        $key = ['userid' => $ledger->userid, 'course' => $ledger->course->id];
        // The learner may have met the criteria while the course was complete.
        $values = ['timecompleted' => $time ?: null, 'reaggregate' => $time ? 0 : time()];
        if ($id = $DB->get_field('course_completions', 'id', $key)) {
            $DB->update_record('course_completions', ['id' => $id] + $values);
        } else {
            $id = $DB->insert_record('course_completions', $key + $values + ['timeenrolled' => 0, 'timestarted' => 0]);
        }
        $ledger->timeshown = $time;
        self::clear_caches($ledger);
        return $id;
    }

    /**
     * Resets the course, so that it has to be taken again. Earlier attempts would otherwise complete it at once.
     *
     * @param ledger $ledger
     */
    private static function reset(ledger $ledger): void {
        global $DB;
        $key = ['userid' => $ledger->userid, 'course' => $ledger->course->id];
        if (!recompletion::reset($ledger->userid, $ledger->course->id)) {
            self::delete_attempts($ledger->userid, $ledger->course->id);
            $where = 'userid = :userid AND coursemoduleid IN (SELECT id FROM {course_modules} WHERE course = :course)';
            $DB->delete_records_select('course_modules_completion', $where, $key);
            $DB->delete_records_select('course_modules_viewed', $where, $key);
            $DB->delete_records('course_completion_crit_compl', $key);
            $DB->delete_records('course_completions', $key);
            self::clear_caches($ledger);
        } else if ($DB->get_field('course_completions', 'timecompleted', $key)) {
            if ($ledger->get_current()) {
                return; // The course's recompletion settings exempt this user.
            }
            $DB->delete_records('course_completion_crit_compl', $key);
            self::set_time($ledger, 0);
        }
        $ledger->timeshown = 0;
        foreach ($ledger->get_present() as $record) {
            $record->state = ledger::RESET;
        }
    }

    /**
     * Deletes a user's attempts and grades in a course. The grade history keeps the grades.
     *
     * @param int $userid
     * @param int $courseid
     */
    private static function delete_attempts(int $userid, int $courseid): void {
        global $CFG, $DB;
        require_once($CFG->libdir . '/gradelib.php');
        $user = \core_user::get_user($userid);
        foreach (get_fast_modinfo($courseid, -1)->get_cms() as $activity) {
            if ($activity->modname === 'quiz') {
                require_once($CFG->dirroot . '/mod/quiz/locallib.php');
                quiz_delete_user_attempts(\mod_quiz\quiz_settings::create($activity->instance), $user);
            } else if ($activity->modname === 'lesson') {
                foreach (self::LESSON_TABLES as $table) {
                    $DB->delete_records($table, ['lessonid' => $activity->instance, 'userid' => $userid]);
                }
            } else if (in_array($activity->modname, self::ATTEMPT_MODULES)) {
                $provider = "mod_$activity->modname\\privacy\\provider";
                $contexts = new approved_contextlist($user, "mod_$activity->modname", [$activity->context->id]);
                $provider::delete_data_for_user($contexts);
            }
        }
        foreach (\grade_item::fetch_all(['courseid' => $courseid]) ?: [] as $item) {
            if ($grade = \grade_grade::fetch(['userid' => $userid, 'itemid' => $item->id])) {
                $grade->delete('local_esrbridge');
            }
        }
    }

    /**
     * Drops Moodle's cached copies of a user's progress in a course.
     *
     * @param ledger $ledger
     */
    private static function clear_caches(ledger $ledger): void {
        foreach (['coursecompletion', 'completion'] as $area) {
            \cache::make('core', $area)->delete("{$ledger->userid}_{$ledger->course->id}");
        }
    }
}
