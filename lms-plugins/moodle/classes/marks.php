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
 * Reads users' grades from the gradebook, and dates those that a teacher entered.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class marks {
    /** @var float Grades that differ by less are the same, because Moodle rounds them. */
    public const PRECISION = 0.00001;

    /** @var int A grade that changed within this time of its item was rescaled with it. */
    private const RESCALING_SECONDS = 60;

    /** @var string Whether a teacher entered the grade g of the item i. */
    private const IS_ENTERED = "(i.itemtype = 'manual' OR i.itemmodule = 'assign' OR g.overridden > 0)";

    /** @var array The grades by user id and item id. */
    private array $grades = [];

    /** @var array The history of each entered grade, newest first, by the grade's id. */
    private array $history = [];

    /**
     * Loads the users' grades in the courses that have an ID number and in their modules.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $from = "FROM {grade_grades} g
                 JOIN {grade_items} i ON i.id = g.itemid AND g.finalgrade IS NOT NULL AND g.userid $in
                 JOIN {course} c ON c.id = i.courseid AND " . courses::IS_READ;
        $sql = "SELECT g.id, g.userid, g.itemid, g.finalgrade, g.timecreated, g.timemodified, g.aggregationweight, i.grademax,
                       g.overridden, i.timemodified AS timeitemchanged,
                       (SELECT MIN(a.timecreated)
                          FROM {assign_grades} a
                         WHERE i.itemmodule = 'assign' AND a.assignment = i.iteminstance AND a.userid = g.userid
                               AND a.grade >= 0) AS timeassessed,
                       (SELECT COALESCE(MAX(r.timejudged), 0)
                          FROM {local_esrbridge_record} r
                         WHERE g.overridden > 0 AND r.userid = g.userid) AS timejudged,
                       CASE WHEN " . self::IS_ENTERED . " THEN 1 ELSE 0 END AS isentered $from";
        foreach ($DB->get_records_sql($sql, $params) as $grade) {
            $this->grades[$grade->userid][$grade->itemid] = $grade;
        }
        $sql = "SELECT h.id, g.id AS gradeid, h.oldid, h.action, h.source, h.finalgrade, h.rawgrademax, h.timemodified $from
                  JOIN {grade_grades_history} h ON h.userid = g.userid AND h.itemid = i.id
                 WHERE " . self::IS_ENTERED . "
              ORDER BY h.timemodified DESC, h.id DESC";
        foreach ($this->grades ? $DB->get_records_sql($sql, $params) : [] as $version) {
            $this->history[$version->gradeid][] = $version;
        }
    }

    /**
     * Returns a user's grade, if they have one.
     *
     * @param int $userid
     * @param int $itemid
     * @return \stdClass|null
     */
    public function get_grade(int $userid, int $itemid): ?\stdClass {
        return $this->grades[$userid][$itemid] ?? null;
    }

    /**
     * Returns the mark that a teacher entered, if any. A comment or a new scale changes its time, so the history dates it.
     *
     * @param int $userid
     * @param int $itemid
     * @return result[]
     */
    public function list_results(int $userid, int $itemid): array {
        global $CFG;
        $grade = $this->get_grade($userid, $itemid);
        if (!$grade?->isentered) {
            return [];
        }
        $oldest = null;
        $isdated = !empty($CFG->disablegradehistory);
        foreach ($this->history[$grade->id] ?? [] as $version) {
            if ($version->finalgrade === null && $version->action != GRADE_HISTORY_UPDATE) {
                $isdated = true;
                continue; // Moodle adds and deletes empty grades by itself.
            }
            if ($oldest ? !self::continues($oldest, $version, $grade) : $version->oldid != $grade->id) {
                $isdated = true;
                break;
            }
            $oldest = $version;
            // Otherwise Moodle has deleted the history's start, or a backup has left it out.
            $isdated = $version->action == GRADE_HISTORY_INSERT && $version->source !== 'restore';
        }
        $times = array_filter([$grade->timemodified, $oldest?->timemodified]);
        $time = max(min($times ?: [0]), (int) $grade->timeassessed);
        return $time ? [new result($time, $isdated ? basis::MARK : basis::UNKNOWN, score: self::get_score($grade))] : [];
    }

    /**
     * Returns the last saving of a grade. That may have been a new assessment with the same mark, or only a comment.
     *
     * @param int $userid
     * @param int $itemid
     * @return result[]
     */
    public function list_savings(int $userid, int $itemid): array {
        $grade = $this->get_grade($userid, $itemid);
        if (!$grade?->timemodified || abs($grade->timemodified - $grade->timeitemchanged) <= self::RESCALING_SECONDS) {
            return [];
        }
        return [new result($grade->timemodified, basis::MARK, score: self::get_score($grade))];
    }

    /**
     * Gives the latest attempt the mark that a teacher has since entered in the gradebook, if the activity has none for it.
     * A mark that has been judged without being counted stays a teacher's to decide.
     *
     * @param int $userid
     * @param int $itemid
     * @param array $attempts
     * @return result[]
     */
    public function add_override(int $userid, int $itemid, array $attempts): array {
        $grade = $this->get_grade($userid, $itemid);
        $latest = $grade?->overridden ? result::choose_best($attempts) : null;
        if (!$latest || $latest->score !== null) {
            return $attempts;
        }
        if ($grade->overridden < max($latest->time, $grade->timejudged)) {
            return $attempts;
        }
        $marked = new result($latest->time, $latest->basis, $latest->timestarted, self::get_score($grade));
        return array_map(fn($attempt) => $attempt === $latest ? $marked : $attempt, $attempts);
    }

    /**
     * Returns a grade's share of the full marks.
     *
     * @param \stdClass $grade
     * @return float
     */
    public static function get_score(\stdClass $grade): float {
        return $grade->grademax > 0 ? $grade->finalgrade / $grade->grademax : 1;
    }

    /**
     * Returns whether a version of a grade repeats an earlier one, without a teacher having entered it again.
     *
     * Unenrolling deletes a grade. Enrolling again can recover it as a new row, and an assignment sends its mark again.
     *
     * @param \stdClass $version
     * @param \stdClass $earlier
     * @param \stdClass $grade
     * @return bool
     */
    private static function continues(\stdClass $version, \stdClass $earlier, \stdClass $grade): bool {
        // A grade that a teacher enters has no time of creation.
        $isrecovered = $version->source === 'userdelete' || ($version->action == GRADE_HISTORY_INSERT && $grade->timecreated);
        $iscopy = $grade->timeassessed ? $earlier->timemodified >= $grade->timeassessed : $isrecovered;
        return self::is_same_mark($version, $earlier) && ($version->oldid === $earlier->oldid || $iscopy);
    }

    /**
     * Returns whether two versions of a grade have the same points, or the same share of the full marks.
     *
     * @param \stdClass $first
     * @param \stdClass $second
     * @return bool
     */
    private static function is_same_mark(\stdClass $first, \stdClass $second): bool {
        if ($first->finalgrade === null || $second->finalgrade === null) {
            return false;
        }
        $difference = fdiv($first->finalgrade, $first->rawgrademax) - fdiv($second->finalgrade, $second->rawgrademax);
        return $first->finalgrade == $second->finalgrade || abs($difference) < self::PRECISION;
    }
}
