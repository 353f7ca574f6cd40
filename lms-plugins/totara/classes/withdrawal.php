<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Deletes a day's completion and puts back the record that the user would have without it.
 *
 * The renewal methods "expiry" and "fixed" count from the previous expiry or due date, so a corrected date gets the
 * right expiry only if these are put back too.
 */
final class withdrawal {

    const REASON = 'Completion withdrawn by ESR Bridge';

    /**
     * Withdraws a completion atomically.
     *
     * @param \stdClass $row user, program, time, day and reason
     * @return array the outcome: withdrawn, absent or refused
     */
    public static function run(\stdClass $row): array {
        global $DB;
        $key = ['userid' => $row->user->id, 'certifid' => $row->program->certifid];
        $days = comparison::run([$key['userid']])[$key['userid']][$key['certifid']] ?? [];
        $stored = $days[$row->day] ?? null;
        if (!$stored || $stored->state !== days::PRESENT) {
            assignments::remove_if_unused($row, $days); // An earlier call may have been interrupted.
            return operations::outcome('absent');
        }
        $transaction = $DB->start_delegated_transaction();
        $iswritten = self::delete($row, $stored);
        if ($iswritten) {
            reasons::save_for_completion($row);
        }
        if ($iswritten && $row->reason === waivers::REASON) {
            waivers::archive($row);
        }
        $days = comparison::run([$key['userid']], [(object) ($key + ['day' => $row->day])]);
        $transaction->allow_commit();
        assignments::remove_if_unused($row, $days[$key['userid']][$key['certifid']]);
        return $iswritten ? operations::outcome('withdrawn') : operations::outcome('refused', 'not-kept');
    }

    /**
     * Deletes the day's rows. Returns false, and changes nothing, if Totara rejects the record that would be current.
     */
    public static function delete(\stdClass $row, \stdClass $stored): bool {
        global $DB;
        $history = $DB->get_records_select('certif_completion_history', 'certifid = ? AND userid = ? AND timecompleted > 0',
            [$row->program->certifid, $row->user->id], 'timecompleted DESC, timeexpires DESC');
        $copies = array_filter($history, function($record) use ($row) {
            return clock::day($record->timecompleted) === $row->day;
        });
        $previous = current(array_diff_key($history, $copies)) ?: null;
        [$current, $progress] = certif_load_completion($row->program->id, $row->user->id, false);
        $hasexpired = $current && certif_get_completion_state($current) == CERTIFCOMPLETIONSTATE_EXPIRED;
        $wasnewest = !$previous || $previous->timecompleted < $row->time;
        if ($stored->currentid || ($hasexpired && $wasnewest)) {
            if (!$current || !$progress || !self::reinstate($current, $progress, $previous, $stored)) {
                return false;
            }
        }
        foreach ($copies as $copy) {
            certif_delete_completion_history($copy->id, self::REASON);
            if ($copy->unassigned && !$current) {
                self::mark_previous($previous, $stored);
            }
        }
        return true;
    }

    /**
     * Marks the history row that Totara is to make current when it assigns the user.
     */
    private static function mark_previous(?\stdClass $previous, \stdClass $stored): void {
        global $DB;
        $expired = ['userid' => $stored->userid, 'certifid' => $stored->certifid, 'timecompleted' => 0,
            'renewalstatus' => CERTIFRENEWALSTATUS_EXPIRED];
        $isvalid = $previous && $previous->timeexpires > time();
        if (!$isvalid && $stored->priorstate == CERTIFCOMPLETIONSTATE_EXPIRED) {
            $DB->set_field('certif_completion_history', 'unassigned', 1, $expired);
        } else if ($isvalid || ($previous && $stored->priorstate != CERTIFCOMPLETIONSTATE_ASSIGNED)) {
            $DB->set_field('certif_completion_history', 'unassigned', 1, ['id' => $previous->id]);
        }
    }

    /**
     * Writes the current record that follows from the previous completion and the state before the withdrawn one.
     */
    private static function reinstate(\stdClass $current, \stdClass $progress, ?\stdClass $previous, \stdClass $stored): bool {
        $isvalid = $previous && $previous->timeexpires > time();
        // If the window had been opened, cron must not open it again, which would reset the learner's progress.
        $isopen = $isvalid && $stored->priorstate == CERTIFCOMPLETIONSTATE_WINDOWOPEN && $previous->timewindowopens <= time();
        $current->timecompleted = $isvalid ? $previous->timecompleted : 0;
        $current->timewindowopens = $isvalid ? $previous->timewindowopens : 0;
        $current->timeexpires = $isvalid ? $previous->timeexpires : 0;
        $current->baselinetimeexpires = $isvalid ? ($previous->baselinetimeexpires ?: $previous->timeexpires) : 0;
        $current->certifpath = $isvalid ? CERTIFPATH_RECERT : CERTIFPATH_CERT;
        $current->timemodified = time();
        if ($isvalid) {
            $current->status = CERTIFSTATUS_COMPLETED;
            $current->renewalstatus = $isopen ? CERTIFRENEWALSTATUS_DUE : CERTIFRENEWALSTATUS_NOTDUE;
            $progress->timedue = $previous->timeexpires;
        } else if ($lastexpiry = self::find_last_expiry($previous, $stored)) {
            $current->status = CERTIFSTATUS_EXPIRED;
            $current->renewalstatus = CERTIFRENEWALSTATUS_EXPIRED;
            $progress->timedue = $lastexpiry;
        } else {
            $current->status = CERTIFSTATUS_ASSIGNED;
            $current->renewalstatus = CERTIFRENEWALSTATUS_NOTDUE;
            $haddue = $stored->priorstate == CERTIFCOMPLETIONSTATE_ASSIGNED && $stored->priortimedue > 0;
            $progress->timedue = $haddue ? $stored->priortimedue : self::calculate_due_date($progress);
        }
        $iscertified = $isvalid && !$isopen;
        $progress->status = $iscertified ? STATUS_PROGRAM_COMPLETE : STATUS_PROGRAM_INCOMPLETE;
        $progress->timecompleted = $iscertified ? $current->timecompleted : 0;
        if (!certif_write_completion($current, $progress, self::REASON)) {
            return false;
        }
        if ($iscertified) {
            certif_delete_completion_history($previous->id, self::REASON);
        }
        return true;
    }

    /**
     * Returns the due date of the user's assignments. Left to cron, a past one would raise an exception and hide the training.
     */
    public static function calculate_due_date(\stdClass $progress): int {
        global $DB;
        $sql = 'SELECT * FROM {prog_assignment}
                 WHERE id IN (SELECT assignmentid FROM {prog_user_assignment} WHERE programid = ? AND userid = ?)';
        $program = new \program($progress->programid);
        $due = 0;
        foreach ($DB->get_records_sql($sql, [$progress->programid, $progress->userid]) as $assignment) {
            $due = max($due, (int) $program->make_timedue($progress->userid, $assignment, false));
        }
        return $due ?: COMPLETION_TIME_NOT_SET;
    }

    /**
     * Returns when the user's certification expired, or 0 if they would only be assigned.
     */
    private static function find_last_expiry(?\stdClass $previous, \stdClass $stored): int {
        if ($previous && $stored->priorstate != CERTIFCOMPLETIONSTATE_ASSIGNED) {
            return (int) $previous->timeexpires;
        }
        return $stored->priorstate == CERTIFCOMPLETIONSTATE_EXPIRED ? max(0, (int) $stored->priortimedue) : 0;
    }
}
