<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Takes the recognition of prior learning (RPL) out of a certification's courses. Cron would otherwise certify again.
 */
final class waivers {
    /** The reason of a withdrawal whose prior learning an operator has rejected. */
    public const REASON = 'rejected';

    /**
     * Moves the courses that were complete by RPL on the withdrawn day to their history. The learner's own work stays.
     *
     * @param \stdClass $row user, program and time
     */
    public static function archive(\stdClass $row): void {
        global $CFG;
        require_once($CFG->dirroot . '/course/lib.php');
        $userid = $row->user->id;
        $completed = (new course_results([$userid]))->list_current($userid, $row->time);
        $waived = [];
        foreach (course_sets::load_all()[$row->program->certifid] ?? [] as $path) {
            foreach ($path->list_courses() as $courseid) {
                if (isset($completed[$courseid]) && $completed[$courseid]->is_prior_learning()) {
                    $waived[$courseid] = $courseid;
                }
            }
        }
        foreach ($waived as $courseid) {
            self::archive_course($userid, $courseid);
        }
        if ($waived) {
            // A course set that stays complete would certify by itself. Cron completes again those that still are.
            prog_reset_course_set_completions($row->program->id, $userid);
        }
    }

    private static function archive_course(int $userid, int $courseid): void {
        global $DB;
        // An activity's RPL also ticks the activity, and that would meet the criterion again.
        $sql = "SELECT k.moduleinstance
                  FROM {course_completion_crit_compl} m
                  JOIN {course_completion_criteria} k ON k.id = m.criteriaid
                 WHERE m.userid = ? AND m.course = ? AND m.rpl <> '' AND k.moduleinstance > 0";
        foreach ($DB->get_fieldset_sql($sql, [$userid, $courseid]) as $moduleid) {
            $DB->delete_records('course_modules_completion', ['coursemoduleid' => $moduleid, 'userid' => $userid]);
        }
        \core_completion\helper::save_completion_log($courseid, $userid, 'Prior learning rejected in ESR Bridge');
        archive_course_completion($userid, $courseid);
        // Totara marks the course's criteria again from the activities that the learner did complete.
        $completion = new \completion_completion(['userid' => $userid, 'course' => $courseid]);
        $completion->reaggregate = time();
        $completion->mark_enrolled();
    }
}
