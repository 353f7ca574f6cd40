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
 * Turns recorded events into results, for forums, external tools and any other activity whose tables are not read.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class contributions {
    /** @var int A tool's grade within this time of a visit is for that visit. */
    public const GRADE_SECONDS = DAYSECS;

    /** @var string[] Learners add something to these, so opening one is no work. */
    private const WRITTEN = ['data', 'forum', 'glossary', 'survey', 'wiki', 'workshop'];

    /** @var array|null When each contribution was last rated, by the id of its recorded row. */
    private ?array $ratings = null;

    /**
     * Creates a reader.
     *
     * @param array $userids
     * @param recorded_work $recorded
     */
    public function __construct(
        /** @var int[] The users who are read together. */
        private readonly array $userids,
        /** @var recorded_work Their recorded work. */
        private readonly recorded_work $recorded
    ) {
    }

    /**
     * Returns whether Moodle learns of an activity's work only by its grade, as with an external tool.
     *
     * @param \cm_info $activity
     * @return bool
     */
    public static function is_done_elsewhere(\cm_info $activity): bool {
        return !attempts::can_read($activity->modname) && !in_array($activity->modname, self::WRITTEN);
    }

    /**
     * Returns the work in an activity that needs no grade: as many new contributions as its conditions ask for.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @return result[]
     */
    public function list_unmarked(int $userid, \cm_info $activity): array {
        $rows = $this->list_rows($userid, $activity, recorded_work::CONTRIBUTION);
        return course_structure::needs_only_view($activity) ? [] : self::combine($activity, $rows, basis::ATTEMPT, 1);
    }

    /**
     * Returns the work that a grade is for. A grade without new work may have been calculated again from the old.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @param \stdClass|null $grade
     * @return result[]
     */
    public function list_marked(int $userid, \cm_info $activity, ?\stdClass $grade): array {
        if (!$grade) {
            return [];
        }
        $score = marks::get_score($grade);
        foreach ($this->list_visits($userid, $activity) as $visit) {
            if (abs($grade->timemodified - $visit->time) <= self::GRADE_SECONDS) {
                return [new result($grade->timemodified, basis::ATTEMPT, score: $score)];
            }
        }
        $rows = $this->list_rows($userid, $activity, recorded_work::CONTRIBUTION);
        if (!$rows) {
            return [];
        }
        // The same rating again leaves the grade and its time as they were.
        $this->ratings ??= $this->load_ratings();
        $timemarked = max([$grade->timemodified, ...array_map(fn($row) => $this->ratings[$row->id] ?? 0, $rows)]);
        return self::combine($activity, array_filter($rows, fn($row) => $row->timecreated <= $timemarked), basis::MARK, $score);
    }

    /**
     * Returns the last visit to an activity whose work is done elsewhere, such as an external tool.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @return result[]
     */
    public function list_visits(int $userid, \cm_info $activity): array {
        $rows = self::is_done_elsewhere($activity) ? $this->list_rows($userid, $activity, recorded_work::VIEW) : [];
        return array_map(fn($row) => new result($row->timecreated, basis::ATTEMPT), $rows);
    }

    /**
     * Returns the latest contributions that the activity needs as one result, or none if there are too few.
     *
     * @param \cm_info $activity
     * @param \stdClass[] $rows oldest first
     * @param string $basis
     * @param float $score
     * @return result[]
     */
    private static function combine(\cm_info $activity, array $rows, string $basis, float $score): array {
        $rules = ((array) $activity->get_custom_data())['customcompletionrules'] ?? [];
        $count = fn($rule) => (int) ($rules["completion$rule"] ?? 0);
        $needed = max(1, $count('posts'), $count('discussions') + $count('replies'), $count('entries'));
        $times = array_slice(array_column($rows, 'timecreated'), -$needed);
        return count($times) < $needed ? [] : [new result(max($times), $basis, min($times), $score)];
    }

    /**
     * Returns a user's recorded rows of one kind.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @param string $kind
     * @return \stdClass[]
     */
    private function list_rows(int $userid, \cm_info $activity, string $kind): array {
        return $this->recorded->list_rows($userid, $activity->course, "cm$activity->id", $kind);
    }

    /**
     * Returns when each of the users' contributions was last rated.
     *
     * @return array by the id of the recorded row
     */
    private function load_ratings(): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($this->userids);
        $sql = "SELECT w.id, MAX(r.timemodified)
                  FROM {local_esrbridge_result} w
                  JOIN {context} x ON x.instanceid = w.cmid AND x.contextlevel = ?
                  JOIN {rating} r ON r.contextid = x.id AND r.itemid = w.itemid
                 WHERE w.kind = ? AND w.userid $in
              GROUP BY w.id";
        return $DB->get_records_sql_menu($sql, [CONTEXT_MODULE, recorded_work::CONTRIBUTION, ...$params]);
    }
}
