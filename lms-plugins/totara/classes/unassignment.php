<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Removes an individual assignment without a message. Totara moves the record to the history, and restores it when
 * the user is assigned again.
 */
final class unassignment {
    /**
     * Does what Totara's assignment::remove() does, which needs a capability to manage every assignment.
     *
     * @param \stdClass $made the row of the plugin's table
     * @throws \Throwable if Totara fails; nothing is changed
     */
    public static function run(\stdClass $made): void {
        global $CFG, $DB;
        $forcedsettings = $CFG->forced_plugin_settings;
        // A site can be set to unenrol instead, which deletes the learner's grades.
        $CFG->forced_plugin_settings['enrol_totara_program']['unenrolaction'] = (string) ENROL_EXT_REMOVED_SUSPEND;
        $transaction = $DB->start_delegated_transaction();
        try {
            $key = ['assignmentid' => $made->assignmentid, 'userid' => $made->userid];
            $DB->delete_records('prog_user_assignment', $key);
            $DB->delete_records('prog_exception', $key);
            $DB->delete_records('prog_assignment', ['id' => $made->assignmentid]);
            $DB->delete_records(assignments::TABLE, ['id' => $made->id]);
            if (!isset(assignments::find_assigned([$made->userid])[$made->userid][$made->programid])) {
                self::unassign($made->userid, $made->programid);
            }
            $transaction->allow_commit();
        } catch (\Throwable $error) {
            $transaction->rollback($error);
        } finally {
            $CFG->forced_plugin_settings = $forcedsettings;
        }
    }

    private static function unassign(int $userid, int $programid): void {
        $program = new \program($programid);
        self::silence_messages($program);
        $before = new assignments([]);
        $program->unassign_learners([$userid]);
        $before->cancel_notifications([(object) ['user' => (object) ['id' => $userid], 'program' => $program]], 'unassigned');
        $shared = self::find_shared_courses($userid, $programid);
        foreach (array_unique(array_column($shared, 'courseid')) as $courseid) {
            self::reopen_course($userid, $courseid);
        }
        foreach (array_unique(array_column($shared, 'programid')) as $otherid) {
            self::recheck_exceptions($userid, $otherid);
        }
    }

    /**
     * A certification's own un-enrolment message is sent at once. This drops it from this request's copy, which is not saved.
     */
    private static function silence_messages(\program $program): void {
        $manager = $program->get_messagesmanager();
        foreach ($manager->get_messages() as $message) {
            if ($message->messagetype == MESSAGETYPE_UNENROLMENT) {
                $manager->delete_message($message->sortorder);
            }
        }
    }

    /**
     * Returns the courses of a program that are also in an available one to which the user is assigned.
     *
     * @return \stdClass[] courseid, and the other programid
     */
    private static function find_shared_courses(int $userid, int $programid): array {
        global $DB;
        $sql = "SELECT DISTINCT othercourse.courseid, otherset.programid
                  FROM {prog_courseset} ownset
                  JOIN {prog_courseset_course} owncourse ON owncourse.coursesetid = ownset.id
                  JOIN {prog_courseset_course} othercourse ON othercourse.courseid = owncourse.courseid
                  JOIN {prog_courseset} otherset ON otherset.id = othercourse.coursesetid
                  JOIN {prog} p ON p.id = otherset.programid AND p.available = 1
                  JOIN {prog_user_assignment} ua ON ua.programid = p.id
                 WHERE ownset.programid = ? AND ua.userid = ?";
        return iterator_to_array($DB->get_recordset_sql($sql, [$programid, $userid]), false);
    }

    /**
     * Totara has suspended the enrolment although another program needs it, and only its daily task would notice.
     */
    private static function reopen_course(int $userid, int $courseid): void {
        $enrolments = enrol_get_plugin('totara_program');
        $instance = $enrolments->get_instance_for_course($courseid);
        if ($instance) {
            $enrolments->process_program_reassignments($instance, [$userid]);
        }
    }

    /**
     * Repeats Totara's check of the trust's own assignments that a duplicate course has blocked. Totara never would.
     */
    private static function recheck_exceptions(int $userid, int $programid): void {
        global $DB;
        $sql = "SELECT DISTINCT a.*
                  FROM {prog_exception} e
                  JOIN {prog_assignment} a ON a.id = e.assignmentid
             LEFT JOIN {local_esrbridge_assignment} made ON made.userid = e.userid AND made.assignmentid = a.id
                 WHERE e.userid = ? AND e.programid = ? AND e.exceptiontype = ? AND made.id IS NULL";
        $type = \totara_program\exception\manager::EXCEPTIONTYPE_DUPLICATE_COURSE;
        foreach ($DB->get_records_sql($sql, [$userid, $programid, $type]) as $assignment) {
            $program = new \program($programid);
            if ($program->duplicate_course($userid)) {
                return;
            }
            if ($program->update_exceptions($userid, $assignment, self::find_due_time($program, $userid, $assignment))) {
                $key = ['assignmentid' => $assignment->id, 'userid' => $userid];
                $DB->set_field('prog_user_assignment', 'exceptionstatus', PROGRAM_EXCEPTION_RAISED, $key);
            }
            prog_log_completion($programid, $userid, 'Duplicate course exception ended by ESR Bridge');
        }
    }

    /**
     * Returns the due time that Totara checks. It checks none after a completion, or before a first login.
     */
    private static function find_due_time(\program $program, int $userid, \stdClass $assignment): int {
        [$current, $progress] = certif_load_completion($program->id, $userid, false);
        if (!$current || certif_get_completion_state($current) != CERTIFCOMPLETIONSTATE_ASSIGNED) {
            return COMPLETION_TIME_NOT_SET;
        }
        $due = $program->make_timedue($userid, $assignment, $progress->timedue);
        if ($due === false && $assignment->completionevent == COMPLETION_EVENT_FIRST_LOGIN) {
            return COMPLETION_TIME_NOT_SET;
        }
        return (int) $due;
    }
}
