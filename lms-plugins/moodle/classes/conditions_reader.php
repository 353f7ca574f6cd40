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
 * Reads what a course's completion needs, including the work that unlocks a certificate or a closing page.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class conditions_reader {
    /** @var int Restrictions can refer to each other in a circle. */
    private const MAX_DEPTH = 5;

    /** @var \stdClass[] The rows of course_completion_criteria. */
    private array $criteria;

    /** @var bool Whether a criterion assesses the learner by itself. */
    private bool $hasassessment;

    /**
     * Loads a course's criteria.
     *
     * @param course_structure $course
     */
    public function __construct(
        /** @var course_structure The course, with its activities and grade items. */
        private readonly course_structure $course
    ) {
        global $DB;
        $this->criteria = $DB->get_records('course_completion_criteria', ['course' => $course->id], 'id');
        $this->hasassessment = (bool) array_filter($this->criteria, $this->is_assessment(...));
    }

    /**
     * Returns the conditions, grouped as Moodle groups them.
     *
     * @return condition
     */
    public function read(): condition {
        global $DB;
        $methods = [];
        foreach ($DB->get_records('course_completion_aggr_methd', ['course' => $this->course->id]) as $row) {
            $methods[$row->criteriatype ?? ''] = $row->method; // The overall method has no type.
        }
        $needsall = fn($type) => ($methods[$type] ?? COMPLETION_AGGREGATION_ALL) == COMPLETION_AGGREGATION_ALL;
        $bytype = [];
        foreach ($this->criteria as $row) {
            $bytype[$row->criteriatype][] = $this->read_criterion($row);
        }
        $groups = [];
        foreach ($bytype as $type => $members) {
            $groups[] = new condition(condition::GROUP, members: $members, needsall: $needsall($type));
        }
        return new condition(condition::GROUP, members: $groups, needsall: $needsall(''));
    }

    /**
     * Returns whether a criterion is an assessment.
     *
     * @param \stdClass $row
     * @return bool
     */
    private function is_assessment(\stdClass $row): bool {
        if ($activity = $this->course->activities[$row->moduleinstance ?? 0] ?? null) {
            return !course_structure::is_unassessed($activity);
        }
        return in_array($row->criteriatype, [COMPLETION_CRITERIA_TYPE_GRADE, COMPLETION_CRITERIA_TYPE_ROLE]);
    }

    /**
     * Returns the condition of one criterion.
     *
     * @param \stdClass $row
     * @return condition
     */
    private function read_criterion(\stdClass $row): condition {
        if ($activity = $this->course->activities[$row->moduleinstance ?? 0] ?? null) {
            return $this->read_activity($activity, $row->id, 0);
        }
        $kind = match ((int) $row->criteriatype) {
            COMPLETION_CRITERIA_TYPE_GRADE => condition::TOTAL,
            COMPLETION_CRITERIA_TYPE_COURSE => condition::MODULE,
            COMPLETION_CRITERIA_TYPE_ROLE => condition::ROLE,
            COMPLETION_CRITERIA_TYPE_SELF => condition::SELF,
            COMPLETION_CRITERIA_TYPE_DATE, COMPLETION_CRITERIA_TYPE_DURATION => condition::TIME,
            default => condition::OTHER,
        };
        return new condition($kind, (int) $row->courseinstance, $row->id, (float) $row->gradepass);
    }

    /**
     * Returns an activity's condition. One that assesses nothing stands for the work that unlocks it.
     *
     * Beside an assessment, only a certificate does. What unlocks a page there is preparation, which is not repeated.
     *
     * @param \cm_info $activity
     * @param int $criterionid
     * @param int $depth
     * @return condition
     */
    private function read_activity(\cm_info $activity, int $criterionid, int $depth): condition {
        $own = new condition(condition::ACTIVITY, $activity->id, $criterionid);
        $standsforothers = course_structure::is_certificate($activity)
            || (course_structure::is_unassessed($activity) && (!$this->hasassessment || $depth));
        if (!$standsforothers || $depth > self::MAX_DEPTH) {
            return $own;
        }
        $restrictions = [$activity->availability, $activity->get_section_info()->availability];
        $read = fn($json) => $json ? $this->read_restriction(json_decode($json), $activity, $depth + 1) : null;
        $unlocking = array_filter(array_map($read, $restrictions));
        return $unlocking ? new condition(condition::GROUP, members: [...$unlocking, $own]) : $own;
    }

    /**
     * Returns the work that a restriction of access asks for. A date, a group or a "must not" asks for none.
     *
     * @param \stdClass|null $restriction
     * @param \cm_info $restricted
     * @param int $depth
     * @return condition|null
     */
    private function read_restriction(?\stdClass $restriction, \cm_info $restricted, int $depth): ?condition {
        if (in_array($restriction->op ?? '', ['&', '|'])) {
            $members = array_filter(array_map(fn($child) => $this->read_restriction($child, $restricted, $depth), $restriction->c));
            return $members ? new condition(condition::GROUP, members: $members, needsall: $restriction->op === '&') : null;
        }
        $type = $restriction->type ?? '';
        if ($type === 'completion' && in_array($restriction->e, [COMPLETION_COMPLETE, COMPLETION_COMPLETE_PASS])) {
            $named = $this->course->activities[$restriction->cm] ?? null;
            $activity = $restriction->cm > 0 ? $named : $this->find_previous($restricted);
            return $activity ? $this->read_activity($activity, 0, $depth) : null;
        }
        $item = $type === 'grade' ? $this->course->items[$restriction->id] ?? null : null;
        if (!$item || (isset($restriction->max) && !isset($restriction->min))) {
            return null;
        }
        $kind = in_array($item->itemtype, ['course', 'category']) ? condition::TOTAL : condition::GRADE;
        $passmark = $item->grademin + ($item->grademax - $item->grademin) * ($restriction->min ?? 0) / 100;
        return new condition($kind, $item->id, passmark: $passmark);
    }

    /**
     * Returns the activity that a restriction means by "the previous activity with completion".
     *
     * @param \cm_info $restricted
     * @return \cm_info|null
     */
    private function find_previous(\cm_info $restricted): ?\cm_info {
        $previous = null;
        foreach ($this->course->activities as $activity) {
            if ($activity->id == $restricted->id) {
                break;
            }
            $previous = $activity->completion ? $activity : $previous;
        }
        return $previous;
    }
}
