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
     * @param array $input rows: [{user, certification, completed_on}], by key and ID number
     * @return array outcomes in the order of the rows: [{outcome, code, expires_on}]; the outcome is certified, history
     *     (stored as an earlier completion), held (already recorded) or refused
     */
    public static function record(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        return operations::run_locked(function() use ($rows) {
            $outcomes = [];
            $pending = self::sort_by_time(self::resolve($rows, $outcomes));
            // Compare first, so that a person's earlier change is not taken for the bridge's.
            self::compare_users($pending);
            while ($pending) {
                $batch = [];
                foreach ($pending as $index => $row) {
                    $batch += ["{$row->user->id}/{$row->program->id}" => $index];
                }
                $batch = array_intersect_key($pending, array_flip($batch));
                $outcomes += self::import_batch($batch);
                $pending = array_diff_key($pending, $batch);
            }
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    /**
     * Returns what record() would do, without writing. An unknown user counts as a new one.
     *
     * @param array $input as for record
     * @return array outcomes as for record, each with assigns: whether the import would assign the user
     */
    public static function preview(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        $newusers = $outcomes = [];
        foreach ($rows as $index => $row) {
            $newusers[$row['user']] = (object) ['id' => -1 - $index];
        }
        $resolved = self::resolve($rows, $outcomes, $newusers);
        $outcomes += preview::run(self::sort_by_time($resolved));
        ksort($outcomes);
        return ['outcomes' => array_map(function($outcome) {
            return $outcome + ['assigns' => false];
        }, array_values($outcomes))];
    }

    /**
     * Withdraws completions. Each user gets back the record that they would have without it.
     *
     * @param array $input rows as for record
     * @return array outcomes: withdrawn, absent or refused
     */
    public static function withdraw(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        return operations::run_locked(function() use ($rows) {
            $outcomes = [];
            foreach (self::resolve($rows, $outcomes) as $index => $row) {
                $outcomes[$index] = withdrawal::run($row);
            }
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    private static function load_libraries(): void {
        global $CFG;
        require_once($CFG->dirroot . '/totara/certification/lib.php');
        require_once($CFG->dirroot . '/totara/program/lib.php');
    }

    private static function sort_by_time(array $rows): array {
        uasort($rows, function($first, $second) {
            return $first->time <=> $second->time;
        });
        return $rows;
    }

    /**
     * Looks up users and certifications, and sets the outcome of rows that name an unknown one.
     *
     * @return \stdClass[] user, program, time and day, by row index
     */
    private static function resolve(array $rows, array &$outcomes, array $fallbackusers = []): array {
        $users = people::by_key(array_column($rows, 'user')) + $fallbackusers;
        $programs = self::load_programs(array_column($rows, 'certification'));
        $resolved = [];
        foreach ($rows as $index => $row) {
            $user = $users[$row['user']] ?? null;
            $program = $programs[$row['certification']] ?? null;
            $time = clock::midnight($row['completed_on']);
            $code = !$user ? 'unknown-account' : (!$program ? 'certification-unknown' : '');
            $code = $code ?: ($time ? '' : 'date-invalid') ?: ($time > time() ? 'date-in-future' : '');
            if ($code) {
                $outcomes[$index] = operations::outcome('refused', $code);
            } else {
                $day = $row['completed_on'];
                $resolved[$index] = (object) ['user' => $user, 'program' => $program, 'time' => $time, 'day' => $day];
            }
        }
        return $resolved;
    }

    private static function load_programs(array $idnumbers): array {
        global $DB;
        if (!$idnumbers) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers));
        $visible = tenant::program_condition('p.id');
        $sql = "SELECT p.id, p.idnumber, p.certifid, c.recertifydatetype, c.activeperiod, c.minimumactiveperiod,
                       c.windowperiod
                  FROM {prog} p JOIN {certif} c ON c.id = p.certifid WHERE p.idnumber $in AND $visible ORDER BY p.id DESC";
        return array_column($DB->get_records_sql($sql, $params), null, 'idnumber');
    }

    /**
     * Imports rows that each have a different user and certification.
     */
    private static function import_batch(array $rows): array {
        $outcomes = $batch = $changes = [];
        foreach ($rows as $index => $row) {
            [$current, $progress] = certif_load_completion($row->program->id, $row->user->id, false);
            [$outcome, $due] = self::check_row($row, $current ?: null, $progress ?: null, (bool) self::find_history($row));
            if ($outcome) {
                $outcomes[$index] = $outcome;
                continue;
            }
            $changes[$index] = (object) [
                'userid' => $row->user->id,
                'certifid' => $row->program->certifid,
                'day' => $row->day,
                'priorstate' => $current ? certif_get_completion_state($current) : CERTIFCOMPLETIONSTATE_ASSIGNED,
                'priortimedue' => $progress ? (int) $progress->timedue : 0,
            ];
            $batch[$index] = [
                'username' => $row->user->username,
                'certificationshortname' => '',
                'certificationidnumber' => $row->program->idnumber,
                'completiondate' => $row->day,
                'duedate' => $due,
            ];
        }
        $assignments = new assignments(array_intersect_key($rows, $batch));
        $recordorigin = function(array $indexes) use ($rows, $changes, $assignments) {
            $assignments->record($indexes);
            $imported = array_flip($indexes);
            self::compare_users(array_intersect_key($rows, $imported), array_intersect_key($changes, $imported));
        };
        foreach (import::run_rows($batch, false, $recordorigin) as $index => $code) {
            $outcomes[$index] = $code ? operations::outcome('refused', $code) : self::read_outcome($rows[$index]);
        }
        return $outcomes;
    }

    private static function compare_users(array $rows, array $changes = []): void {
        $userids = array_unique(array_column(array_column($rows, 'user'), 'id'));
        foreach (array_chunk($userids, comparison::USERS_PER_BATCH) as $batch) {
            comparison::run($batch, $changes);
        }
    }

    /**
     * Checks the user's status to decide whether a completion can safely be imported.
     *
     * @return array the outcome (null if the row should be imported) and the due date to import it with
     */
    public static function check_row(\stdClass $row, ?\stdClass $current, ?\stdClass $progress, bool $isinhistory): array {
        if ($isinhistory) {
            return [operations::outcome('held'), ''];
        }
        $state = $current ? certif_get_completion_state($current) : 0;
        $iscertified = in_array($state, [CERTIFCOMPLETIONSTATE_CERTIFIED, CERTIFCOMPLETIONSTATE_WINDOWOPEN]);
        if ($iscertified && clock::day($current->timecompleted) === $row->day) {
            return [operations::outcome('held', '', $current->timeexpires), ''];
        }
        if ($iscertified && $current->timecompleted > $row->time) {
            return [null, '']; // It goes to the history, where it does no harm.
        }
        // For an expired certification this is the only record of the last expiry, which the next one counts from.
        $due = $state == CERTIFCOMPLETIONSTATE_EXPIRED && $progress && $progress->timedue > 0 ? $progress->timedue : 0;
        try {
            [$expires, $opens] = self::calculate_dates($row, $iscertified ? (int) $current->baselinetimeexpires : 0, $due);
        } catch (\Throwable $error) {
            return [operations::outcome('refused', 'certification-unusable'), ''];
        }
        if ($expires <= time()) {
            return [operations::outcome('refused', 'run-out', $expires), ''];
        }
        if ($iscertified && $opens <= time()) {
            return [operations::outcome('refused', 'window-passed', $expires), '']; // Cron would reset the learner's progress.
        }
        return [null, clock::day($due)];
    }

    /**
     * Returns when a row's completion would expire, and when its window would open.
     */
    public static function calculate_dates(\stdClass $row, int $baseline, int $due): array {
        $terms = $row->program;
        $base = get_certiftimebase($terms->recertifydatetype, $baseline, $row->time, $due, $terms->activeperiod,
            $terms->minimumactiveperiod, $terms->windowperiod);
        $expires = get_timeexpires($base, $terms->activeperiod);
        return [$expires, get_timewindowopens($expires, $terms->windowperiod)];
    }

    /**
     * Returns the history records that have the row's date.
     */
    private static function find_history(\stdClass $row): array {
        global $DB;
        $next = (new \DateTime($row->day, clock::zone()))->modify('+1 day')->getTimestamp();
        return $DB->get_records_select('certif_completion_history',
            'certifid = ? AND userid = ? AND timecompleted >= ? AND timecompleted < ? AND unassigned = 0',
            [$row->program->certifid, $row->user->id, $row->time, $next]);
    }

    /**
     * Returns a row's outcome from what the site has stored after the import.
     */
    private static function read_outcome(\stdClass $row): array {
        [$current] = certif_load_completion($row->program->id, $row->user->id, false);
        if ($current && clock::day((int) $current->timecompleted) === $row->day) {
            return operations::outcome('certified', '', $current->timeexpires);
        }
        return self::find_history($row) ? operations::outcome('history') : operations::outcome('refused', 'not-kept');
    }
}
