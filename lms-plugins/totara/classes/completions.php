<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The operations on certification completions.
 */
final class completions {

    /**
     * Records completions. Several for the same user and certification are recorded oldest first.
     *
     * @param array $input rows: [{user, certification, completed_on}], by key and ID number; assign: whether to assign
     *     users who are not assigned, which a bridge that does not know this input expects
     * @return array outcomes in the order of the rows: [{outcome, code, expires_on}]; the outcome is certified, history
     *     (stored as an earlier completion), held (already recorded) or refused
     */
    public static function record(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        $assigns = !empty($input['assign']);
        return operations::run_locked(function() use ($rows, $assigns) {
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
                $outcomes += self::write_rows($batch, $assigns);
                $outcomes = self::write_rows(self::find_stranded($batch), false) + $outcomes;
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
     * @return array outcomes as for record, each with assigns: whether the user would be assigned
     */
    public static function preview(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on']);
        $newusers = $outcomes = [];
        foreach ($rows as $index => $row) {
            $newusers[$row['user']] = (object) ['id' => -1 - $index];
        }
        $resolved = self::resolve($rows, $outcomes, $newusers);
        $records = record::load($resolved);
        $assigned = assignments::find_assigned(array_column(array_column($resolved, 'user'), 'id'));
        foreach (self::sort_by_time($resolved) as $index => $row) {
            $decision = $records[$index]->decide($row);
            $assigns = !empty($input['assign']) && $decision->completion && !isset($assigned[$row->user->id][$row->program->id]);
            if ($assigns) {
                $assigned[$row->user->id][$row->program->id] = true;
            }
            $records[$index]->assume($decision, $assigns);
            $outcomes[$index] = $decision->outcome + ['assigns' => $assigns];
        }
        ksort($outcomes);
        return ['outcomes' => array_map(function($outcome) {
            return $outcome + ['assigns' => false];
        }, array_values($outcomes))];
    }

    /**
     * Withdraws completions. Each user gets back the record that they would have without it.
     *
     * @param array $input rows as for record, each with an optional reason
     * @return array outcomes: withdrawn, absent or refused
     */
    public static function withdraw(array $input): array {
        self::load_libraries();
        $rows = operations::rows($input, ['user', 'certification', 'completed_on', 'reason']);
        return operations::run_locked(function() use ($rows) {
            $outcomes = [];
            foreach (self::resolve($rows, $outcomes) as $index => $row) {
                $row->reason = $rows[$index]['reason'];
                $outcomes[$index] = withdrawal::run($row);
            }
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    public static function load_libraries(): void {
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
        return array_column(self::select_programs("p.idnumber $in", $params), null, 'idnumber');
    }

    /**
     * Returns certifications with their terms, the oldest last.
     */
    public static function select_programs(string $where, array $params = []): array {
        global $DB;
        $visible = tenant::program_condition('p.id');
        $sql = "SELECT p.id, p.idnumber, p.certifid, c.recertifydatetype, c.activeperiod, c.minimumactiveperiod,
                       c.windowperiod
                  FROM {prog} p JOIN {certif} c ON c.id = p.certifid WHERE $where AND $visible ORDER BY p.id DESC";
        return $DB->get_records_sql($sql, $params);
    }

    /**
     * @param \stdClass[] $rows each with a different user and certification
     */
    private static function write_rows(array $rows, bool $assigns): array {
        return operations::write_atomically($rows, function(array $batch) use ($assigns) {
            return self::write_batch($batch, $assigns);
        });
    }

    private static function write_batch(array $rows, bool $assigns): array {
        if ($assigns) {
            self::assign($rows);
        }
        $writer = new record_writer();
        $outcomes = $changes = $atrisk = [];
        foreach (record::load($rows) as $index => $record) {
            $row = $rows[$index];
            $decision = $record->decide($row);
            $outcomes[$index] = $decision->outcome;
            if (!$decision->completion) {
                continue;
            }
            $changes[$index] = (object) [
                'userid' => $row->user->id,
                'certifid' => $row->program->certifid,
                'day' => $row->day,
                'priorstate' => $record->get_state(),
                'priortimedue' => (int) ($record->progress->timedue ?? 0),
            ];
            $writer->write($row, $record, $decision);
            $wouldcountwork = $changes[$index]->priorstate != CERTIFCOMPLETIONSTATE_CERTIFIED;
            $isdue = $decision->completion->timewindowopens <= time();
            if ($decision->islatest && $record->current && ($wouldcountwork || $isdue)) {
                $atrisk[$row->user->id][] = $row->program->id;
            }
        }
        $writer->flush();
        self::compare_users(array_intersect_key($rows, $changes), $changes);
        brought_training::protect_work($atrisk);
        return $outcomes;
    }

    /**
     * Assigns the users whose completions will be stored, unless they are assigned already.
     */
    private static function assign(array $rows): void {
        $accepted = [];
        foreach (record::load($rows) as $index => $record) {
            if ($record->decide($rows[$index])->completion) {
                $accepted[] = $rows[$index];
            }
        }
        (new assignments($accepted))->create();
    }

    /**
     * Returns the rows whose users cron has assigned meanwhile, without seeing their uncommitted completions.
     */
    private static function find_stranded(array $rows): array {
        $records = record::load($rows);
        return array_filter($rows, function($row, $index) use ($records) {
            return $records[$index]->is_stranded($row);
        }, ARRAY_FILTER_USE_BOTH);
    }

    private static function compare_users(array $rows, array $changes = []): void {
        $userids = array_unique(array_column(array_column($rows, 'user'), 'id'));
        foreach (array_chunk($userids, comparison::USERS_PER_BATCH) as $batch) {
            comparison::run($batch, $changes);
        }
    }
}
