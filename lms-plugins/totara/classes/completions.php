<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Records certification completions through Totara's own import.
 *
 * Three pitfalls of the import are checked first. A date that is already current, together with a newer one, corrupts
 * other users' data in the batch. Any date certifies a user whose certification has expired, and the next cron run
 * expires it again. Without the user's last expiry date, renewals are counted from the wrong day.
 */
final class completions {

    /**
     * Records completions. Several for the same user and certification are imported oldest first.
     *
     * @param array $input rows: [{user, certification, completed_on}], by ID numbers
     * @return array outcomes in the order of the rows: [{outcome, code, expires_on}]; the outcome is certified, history
     *     (stored as an earlier completion), held (already recorded) or refused
     */
    public static function record(array $input): array {
        self::need_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        return operations::alone('import', function() use ($rows) {
            $outcomes = [];
            $waiting = self::resolve($rows, $outcomes);
            uasort($waiting, function($one, $other) {
                return $one->time <=> $other->time;
            });
            while ($waiting) {
                $turn = [];
                foreach ($waiting as $place => $row) {
                    $turn += ["{$row->user->id}/{$row->program->id}" => $place];
                }
                $turn = array_intersect_key($waiting, array_flip($turn));
                $outcomes += self::take($turn);
                $waiting = array_diff_key($waiting, $turn);
            }
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    /**
     * Withdraws completions. An earlier one that is still valid becomes current; otherwise the user is "assigned".
     *
     * @param array $input rows as for record
     * @return array outcomes: withdrawn, absent or refused
     */
    public static function withdraw(array $input): array {
        self::need_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        return operations::alone('import', function() use ($rows) {
            $outcomes = [];
            foreach (self::resolve($rows, $outcomes) as $place => $row) {
                $outcomes[$place] = self::take_back($row);
            }
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    public static function outcome(string $outcome, string $code = '', int $expires = 0): array {
        return ['outcome' => $outcome, 'code' => $code, 'expires_on' => clock::day($expires)];
    }

    private static function need_libraries(): void {
        global $CFG;
        require_once($CFG->dirroot . '/totara/certification/lib.php');
        require_once($CFG->dirroot . '/totara/program/lib.php');
    }

    /**
     * Looks up users and certifications, and sets the outcome of rows that name an unknown one.
     *
     * @return \stdClass[] user, program, time and day, by row index
     */
    private static function resolve(array $rows, array &$outcomes): array {
        $users = people::by_idnumber(array_column($rows, 'user'));
        $programs = self::programs(array_column($rows, 'certification'));
        $found = [];
        foreach ($rows as $place => $row) {
            $user = $users[$row['user']] ?? null;
            $program = $programs[$row['certification']] ?? null;
            $time = clock::midnight($row['completed_on']);
            $code = !$user ? 'unknown-account' : (!$program ? 'certification-unknown' : '');
            $code = $code ?: ($time ? '' : 'date-invalid') ?: ($time > time() ? 'date-in-future' : '');
            if ($code) {
                $outcomes[$place] = self::outcome('refused', $code);
            } else {
                $day = $row['completed_on'];
                $found[$place] = (object) ['user' => $user, 'program' => $program, 'time' => $time, 'day' => $day];
            }
        }
        return $found;
    }

    private static function programs(array $idnumbers): array {
        global $DB;
        if (!$idnumbers) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers));
        $sql = "SELECT p.id, p.idnumber, p.certifid, c.recertifydatetype, c.activeperiod, c.minimumactiveperiod,
                       c.windowperiod
                  FROM {prog} p JOIN {certif} c ON c.id = p.certifid WHERE p.idnumber $in ORDER BY p.id DESC";
        return array_column($DB->get_records_sql($sql, $params), null, 'idnumber');
    }

    /**
     * Imports rows that each have a different user and certification.
     */
    private static function take(array $rows): array {
        $outcomes = $batch = [];
        foreach ($rows as $place => $row) {
            [$outcome, $due] = self::foresee($row);
            if ($outcome) {
                $outcomes[$place] = $outcome;
                continue;
            }
            $batch[$place] = [
                'username' => $row->user->username,
                'certificationshortname' => '',
                'certificationidnumber' => $row->program->idnumber,
                'completiondate' => $row->day,
                'duedate' => $due,
            ];
        }
        foreach (import::each($batch, false) as $place => $code) {
            $outcomes[$place] = $code ? self::outcome('refused', $code) : self::found($rows[$place]);
        }
        return $outcomes;
    }

    /**
     * Checks the user's status to decide whether a completion can safely be imported.
     *
     * @return array the outcome (null if the row should be imported) and the due date to import it with
     */
    private static function foresee(\stdClass $row): array {
        $terms = $row->program;
        [$current, $program] = certif_load_completion($terms->id, $row->user->id, false);
        if (self::earlier($row)) {
            return [self::outcome('held'), ''];
        }
        $state = $current ? certif_get_completion_state($current) : 0;
        $stands = in_array($state, [CERTIFCOMPLETIONSTATE_CERTIFIED, CERTIFCOMPLETIONSTATE_WINDOWOPEN]);
        if ($stands && clock::day($current->timecompleted) === $row->day) {
            return [self::outcome('held', '', $current->timeexpires), ''];
        }
        if ($stands && $current->timecompleted > $row->time) {
            return [null, '']; // It goes to the history, where it does no harm.
        }
        // For an expired certification this is the only record of the last expiry, which the next one counts from.
        $due = $state == CERTIFCOMPLETIONSTATE_EXPIRED && $program->timedue > 0 ? $program->timedue : 0;
        try {
            $base = get_certiftimebase($terms->recertifydatetype, $stands ? $current->baselinetimeexpires : 0, $row->time,
                $due, $terms->activeperiod, $terms->minimumactiveperiod, $terms->windowperiod);
            $expires = get_timeexpires($base, $terms->activeperiod);
            $opens = get_timewindowopens($expires, $terms->windowperiod);
        } catch (\Throwable $error) {
            return [self::outcome('refused', 'certification-unusable'), ''];
        }
        if ($expires <= time()) {
            return [self::outcome('refused', 'run-out', $expires), ''];
        }
        if ($stands && $opens <= time()) {
            return [self::outcome('refused', 'window-passed', $expires), '']; // Cron would reset the learner's progress.
        }
        return [null, clock::day($due)];
    }

    /**
     * Returns the history records that have the row's date.
     */
    private static function earlier(\stdClass $row): array {
        global $DB;
        $next = (new \DateTime($row->day, clock::zone()))->modify('+1 day')->getTimestamp();
        return $DB->get_records_select('certif_completion_history',
            'certifid = ? AND userid = ? AND timecompleted >= ? AND timecompleted < ? AND unassigned = 0',
            [$row->program->certifid, $row->user->id, $row->time, $next]);
    }

    /**
     * Returns a row's outcome from what the site has stored after the import.
     */
    private static function found(\stdClass $row): array {
        [$current] = certif_load_completion($row->program->id, $row->user->id, false);
        if ($current && clock::day((int) $current->timecompleted) === $row->day) {
            return self::outcome('certified', '', $current->timeexpires);
        }
        return self::earlier($row) ? self::outcome('history') : self::outcome('refused', 'not-kept');
    }

    private static function take_back(\stdClass $row): array {
        global $DB;
        $reason = 'Completion withdrawn by ESR Bridge';
        $transaction = $DB->start_delegated_transaction();
        $earlier = self::earlier($row);
        foreach ($earlier as $one) {
            certif_delete_completion_history($one->id, $reason);
        }
        [$current, $program] = certif_load_completion($row->program->id, $row->user->id, false);
        $stood = $current && clock::day((int) $current->timecompleted) === $row->day;
        $kept = !$stood || self::stand_back($current, $program, $reason);
        $transaction->allow_commit();
        if (!$kept) {
            return self::outcome('refused', 'not-kept');
        }
        return self::outcome($stood || $earlier ? 'withdrawn' : 'absent');
    }

    /**
     * Replaces the current completion with the newest earlier one that is still valid, if any.
     */
    private static function stand_back(\stdClass $current, \stdClass $program, string $reason): bool {
        global $DB;
        $others = $DB->get_records_select('certif_completion_history',
            'certifid = ? AND userid = ? AND unassigned = 0 AND timecompleted > 0 AND timeexpires > ?',
            [$current->certifid, $current->userid, time()], 'timecompleted DESC, timeexpires DESC', '*', 0, 1);
        $other = reset($others);
        $current->timecompleted = $other ? $other->timecompleted : 0;
        $current->timewindowopens = $other ? $other->timewindowopens : 0;
        $current->timeexpires = $current->baselinetimeexpires = $other ? $other->timeexpires : 0;
        $current->status = $other ? CERTIFSTATUS_COMPLETED : CERTIFSTATUS_ASSIGNED;
        $current->renewalstatus = CERTIFRENEWALSTATUS_NOTDUE;
        $current->certifpath = $other ? CERTIFPATH_RECERT : CERTIFPATH_CERT;
        $current->timemodified = time();
        $program->status = $other ? STATUS_PROGRAM_COMPLETE : STATUS_PROGRAM_INCOMPLETE;
        $program->timecompleted = $current->timecompleted;
        $program->timedue = $other ? $other->timeexpires : COMPLETION_TIME_NOT_SET;
        if ($other) {
            certif_delete_completion_history($other->id, $reason);
        }
        return certif_write_completion($current, $program, $reason);
    }
}
