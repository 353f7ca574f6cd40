<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Opens a renewal window as certif_set_state_windowopen() does, except that some courses are not reset.
 */
final class window {
    /** Totara has no hook before it resets the courses, so the plugin has to be ahead of its hourly task. */
    public const LEAD_SECONDS = 2 * HOURSECS;

    private const REASON = 'Window opened by ESR Bridge, unfinished work kept';

    /**
     * Opens the window if it is due, or nearly so, and the user has begun one of the courses to keep.
     *
     * @param \stdClass $row user and program
     */
    public static function open_if_started(\stdClass $row, array $keptids, array $resetids): void {
        global $DB;
        [$current, $progress] = certif_load_completion($row->program->id, $row->user->id, false);
        if (!$current || !$progress || certif_get_completion_errors($current, $progress)) {
            return;
        }
        $iscertified = certif_get_completion_state($current) == CERTIFCOMPLETIONSTATE_CERTIFIED;
        $isdue = $iscertified && $current->timewindowopens <= time() + self::LEAD_SECONDS;
        if ($isdue && $keptids && self::has_started($row->user->id, $keptids)) {
            $DB->transaction(function () use ($current, $progress, $resetids) {
                self::open($current, $progress, $resetids);
            });
            self::send_program_message($row);
        }
    }

    private static function send_program_message(\stdClass $row): void {
        global $DB;
        $user = $DB->get_record('user', ['id' => $row->user->id, 'suspended' => 0]);
        if (!$user || !class_exists('prog_messages_manager')) {
            return;
        }
        foreach (\prog_messages_manager::get_program_messages_manager($row->program->id)->get_messages() as $message) {
            if ($message->messagetype == MESSAGETYPE_RECERT_WINDOWOPEN) {
                $message->send_message($user);
            }
        }
    }

    private static function has_started(int $userid, array $courseids): bool {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($courseids);
        array_push($params, $userid, course_results::IN_PROGRESS);
        return $DB->record_exists_select('course_completions', "course $in AND userid = ? AND status >= ?", $params);
    }

    private static function open(\stdClass $current, \stdClass $progress, array $resetids): void {
        global $DB;
        copy_certif_completion_to_hist($current->certifid, $current->userid);
        $where = 'userid = ? AND coursesetid IN (SELECT id FROM {prog_courseset} WHERE programid = ? AND certifpath = ?)';
        $DB->delete_records_select('prog_completion', $where, [$current->userid, $progress->programid, CERTIFPATH_RECERT]);
        certif_archive_courses_completion($resetids, $current->userid, $current->timewindowopens);
        $current->renewalstatus = CERTIFRENEWALSTATUS_DUE;
        $progress->status = STATUS_PROGRAM_INCOMPLETE;
        $progress->timecompleted = 0;
        certif_write_completion($current, $progress, self::REASON);
        $reminders = [
            MESSAGETYPE_PROGRAM_COMPLETED, MESSAGETYPE_PROGRAM_DUE, MESSAGETYPE_PROGRAM_OVERDUE, MESSAGETYPE_RECERT_WINDOWOPEN,
            MESSAGETYPE_RECERT_WINDOWDUECLOSE, MESSAGETYPE_RECERT_FAILRECERT, MESSAGETYPE_LEARNER_FOLLOWUP,
        ];
        foreach ($reminders as $type) { // Totara sends none that it has logged for an earlier period.
            certif_delete_messagelog($progress->programid, $current->userid, $type);
        }
    }
}
