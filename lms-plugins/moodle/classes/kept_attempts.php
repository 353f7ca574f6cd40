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
 * The latest attempts at one activity, which stay in the course while the earlier ones are archived. No I/O.
 *
 * Moodle derives limits, averages and the next attempt from the numbers, so those that stay are numbered from the start.
 * Rows are grouped by table and id.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class kept_attempts {
    /** @var string[] The column that numbers the attempts in each table. */
    private const NUMBERS = [
        'quiz_attempts' => 'attempt', 'scorm_attempt' => 'attempt', 'h5pactivity_attempts' => 'attempt',
        'lesson_attempts' => 'retry', 'lesson_branch' => 'retry',
        'assign_submission' => 'attemptnumber', 'assign_grades' => 'attemptnumber',
    ];

    /** @var string[] The column that dates the rows of each of a lesson's tables. */
    private const LESSON_TIMES = [
        'lesson_attempts' => 'timeseen', 'lesson_branch' => 'timeseen',
        'lesson_timer' => 'lessontime', 'lesson_grades' => 'completed',
    ];

    /** @var array The tables that hold the details of a table's rows, each with the column that refers to it. */
    public const DETAILS = [
        'scorm_attempt' => ['scorm_scoes_value' => 'attemptid'],
        'h5pactivity_attempts' => ['h5pactivity_attempts_results' => 'attemptid'],
        'assign_submission' => ['assignsubmission_file' => 'submission', 'assignsubmission_onlinetext' => 'submission'],
        'assign_grades' => [
            'assignfeedback_comments' => 'grade', 'assignfeedback_file' => 'grade', 'assignfeedback_editpdf_cmnt' => 'gradeid',
            'assignfeedback_editpdf_annot' => 'gradeid', 'assignfeedback_editpdf_rot' => 'gradeid', 'assign_mark' => 'gradeid',
        ],
    ];

    /** @var array The rows that stay. */
    public readonly array $rows;

    /**
     * Adds their details to the attempts that stay.
     *
     * @param array $tables all of the user's rows in the activity
     * @param array $rows
     * @param int $shift
     */
    private function __construct(
        array $tables,
        array $rows,
        /** @var int What is added to their numbers. */
        public readonly int $shift
    ) {
        foreach (array_intersect_key(self::DETAILS, $rows) as $parent => $columns) {
            foreach (array_intersect_key($columns, $tables) as $table => $column) {
                $rows[$table] = array_filter($tables[$table], fn($row) => isset($rows[$parent][$row[$column]]));
            }
        }
        $this->rows = array_filter($rows);
    }

    /**
     * Chooses what a reset leaves: everything from a recent attempt that is passed, unfinished or unmarked.
     *
     * @param array $tables
     * @param callable $isrecent is given a time
     * @param int $timepassed when the recent pass began, or 0
     * @return self
     */
    public static function choose_for_reset(array $tables, callable $isrecent, int $timepassed): self {
        $stays = fn($start, $isopen) => $isrecent($start) && ($isopen || ($timepassed && $start >= $timepassed));
        return match (true) {
            isset($tables['quiz_attempts']) => self::choose_in_quiz($tables, $stays),
            isset($tables['scorm_attempt']) => self::choose_in_scorm($tables, $stays),
            isset($tables['h5pactivity_attempts']) => self::choose_in_h5p($tables, $stays),
            isset($tables['lesson_timer']) => self::choose_in_lesson($tables, $isrecent, $timepassed),
            isset($tables['assign_submission']) => self::choose_in_assignment($tables, $isrecent),
            default => new self($tables, [], 0),
        };
    }

    /**
     * Chooses what stays when the earlier attempts return: all attempts, but a submission can have only one marking.
     *
     * @param array $tables
     * @param array $archived the rows that return
     * @param int $shift what the reset added to the numbers
     * @return self
     */
    public static function choose_for_undo(array $tables, array $archived, int $shift): self {
        $rows = array_intersect_key($tables, self::NUMBERS + self::LESSON_TIMES);
        $marked = array_column($archived['assign_grades'] ?? [], 'attemptnumber');
        $isfree = fn($marking) => !in_array($marking['attemptnumber'] - $shift, $marked);
        $rows['assign_grades'] = array_filter($rows['assign_grades'] ?? [], $isfree);
        foreach (['assign_user_flags', 'xapi_states'] as $table) {
            if (empty($archived[$table])) {
                $rows[$table] = $tables[$table] ?? [];
            }
        }
        return new self($tables, $rows, -$shift);
    }

    /**
     * Returns an activity's rows without those that stay.
     *
     * @param array $tables
     * @return array
     */
    public function remove_from(array $tables): array {
        foreach ($this->rows as $table => $rows) {
            $tables[$table] = array_diff_key($tables[$table], $rows);
        }
        return $tables;
    }

    /**
     * Returns the rows whose number changes, with the new one.
     *
     * @return array
     */
    public function list_renumbered(): array {
        $tables = $this->shift ? array_intersect_key($this->rows, self::NUMBERS) : [];
        foreach ($tables as $table => $rows) {
            foreach (array_keys($rows) as $id) {
                $tables[$table][$id][self::NUMBERS[$table]] += $this->shift;
            }
        }
        return $tables;
    }

    /**
     * Returns whether a teacher's mark stays. Opening a submission to mark it stores a negative one.
     *
     * @return bool
     */
    public function has_mark(): bool {
        return (bool) array_filter($this->rows['assign_grades'] ?? [], fn($marking) => ($marking['grade'] ?? -1) >= 0);
    }

    /**
     * Chooses among a quiz's attempts. One has no total until it is finished and its essays are marked.
     *
     * @param array $tables
     * @param callable $stays is given an attempt's start, and whether it is open
     * @return self
     */
    private static function choose_in_quiz(array $tables, callable $stays): self {
        return self::choose_last($tables, 'quiz_attempts', function (array $attempt) use ($stays): bool {
            $isopen = $attempt['sumgrades'] === null && $attempt['state'] !== 'abandoned';
            $start = min($attempt['timestart'], $attempt['timefinish'] ?: PHP_INT_MAX);
            return !$attempt['preview'] && $stays((int) $start, $isopen);
        });
    }

    /**
     * Chooses among a SCORM package's attempts. Only the last can be resumed.
     *
     * @param array $tables
     * @param callable $stays
     * @return self
     */
    private static function choose_in_scorm(array $tables, callable $stays): self {
        $last = max([0, ...array_column($tables['scorm_attempt'], 'attempt')]);
        return self::choose_last($tables, 'scorm_attempt', function (array $attempt) use ($tables, $stays, $last): bool {
            $tracks = array_filter($tables['scorm_scoes_value'], fn($track) => $track['attemptid'] == $attempt['id']);
            $values = array_column($tracks, 'value');
            $hasfailed = in_array('failed', $values, true) && !in_array('incomplete', $values, true);
            return $tracks && $stays(min(array_column($tracks, 'timemodified')), $attempt['attempt'] == $last && !$hasfailed);
        });
    }

    /**
     * Chooses among an H5P activity's attempts. Until something is submitted, the answers are only in its saved state.
     *
     * @param array $tables
     * @param callable $stays
     * @return self
     */
    private static function choose_in_h5p(array $tables, callable $stays): self {
        $kept = self::choose_last($tables, 'h5pactivity_attempts', fn($row) => $stays($row['timecreated'], !$row['completion']));
        $states = array_filter($tables['xapi_states'], fn($state) => $stays((int) $state['timemodified'], true));
        return new self($tables, $kept->rows + ['xapi_states' => $states], $kept->shift);
    }

    /**
     * Chooses among a lesson's rows by their times, because its grades and timers have no numbers.
     *
     * @param array $tables
     * @param callable $isrecent
     * @param int $timepassed
     * @return self
     */
    private static function choose_in_lesson(array $tables, callable $isrecent, int $timepassed): self {
        $seen = array_column([...$tables['lesson_attempts'], ...$tables['lesson_branch']], 'timeseen');
        $essays = array_filter($tables['lesson_attempts'], fn($row) => str_contains($row['useranswer'] ?? '', '"graded";i:0;'));
        $needed = array_filter(array_column($essays, 'timeseen'), $isrecent);
        if ($timepassed) {
            $needed[] = max(array_filter($seen, fn($time) => $time <= $timepassed && $isrecent($time)) ?: [$timepassed]);
        }
        $firstneeded = min([PHP_INT_MAX, ...$needed]);
        $stopped = array_filter($tables['lesson_timer'], fn($timer) => $timer['completed']);
        $ends = [...array_column($stopped, 'lessontime'), ...array_column($tables['lesson_grades'], 'completed')];
        $lastend = max([0, ...array_filter($ends, fn($time) => $time < $firstneeded)]);
        $rows = [];
        foreach (self::LESSON_TIMES as $table => $column) {
            $rows[$table] = array_filter($tables[$table], fn($row) => $row[$column] > $lastend && $isrecent($row[$column]));
        }
        return new self($tables, $rows, count($rows['lesson_grades']) - count($tables['lesson_grades']));
    }

    /**
     * Chooses among an assignment's submissions. A learner may have edited last year's, whose marking must still go.
     *
     * @param array $tables
     * @param callable $isrecent
     * @return self
     */
    private static function choose_in_assignment(array $tables, callable $isrecent): self {
        $isfresh = fn($row) => in_array($row['status'], ['draft', 'submitted']) && $isrecent($row['timemodified']);
        $kept = self::choose_last($tables, 'assign_submission', $isfresh, firstnumber: 0);
        if (!$kept->rows) {
            return $kept;
        }
        $edited = array_column($kept->rows['assign_submission'], 'timemodified', 'attemptnumber');
        $markings = array_filter($tables['assign_grades'], function (array $marking) use ($edited, $isrecent): bool {
            $time = $edited[$marking['attemptnumber']] ?? null;
            return $time && ($marking['timemodified'] >= $time || $isrecent($marking['timecreated']));
        });
        // They hold an extension and the marker, but last year's "released" would hide the work from that marker.
        $flags = array_filter($tables['assign_user_flags'], fn($row) => $markings || $row['workflowstate'] !== 'released');
        return new self($tables, $kept->rows + ['assign_grades' => $markings, 'assign_user_flags' => $flags], $kept->shift);
    }

    /**
     * Chooses the first attempt that meets a condition, and all after it.
     *
     * @param array $tables
     * @param string $table
     * @param callable $condition
     * @param int $firstnumber the number that the activity gives to a first attempt
     * @return self
     */
    private static function choose_last(array $tables, string $table, callable $condition, int $firstnumber = 1): self {
        $column = self::NUMBERS[$table];
        $numbers = array_column(array_filter($tables[$table], $condition), $column);
        $from = $numbers ? min($numbers) : max([$firstnumber - 1, ...array_column($tables[$table], $column)]) + 1;
        $attempts = array_filter($tables[$table], fn($attempt) => $attempt[$column] >= $from);
        return new self($tables, [$table => $attempts], $firstnumber - $from);
    }
}
