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
 * A course's completion criteria, activities and grade items, which are the same for every learner.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_structure {
    /** @var string[] Activities that assess nothing. */
    private const UNASSESSED = ['book', 'choice', 'customcert', 'feedback', 'folder', 'imscp', 'label', 'page', 'resource', 'url'];

    /** @var \stdClass[] The rows of course_completion_criteria. */
    public readonly array $criteria;

    /** @var \cm_info[] The activities by id. */
    public readonly array $activities;

    /** @var \stdClass[] The grade items that have points or a scale. */
    public readonly array $items;

    /** @var array The aggregation methods by type of criterion. The overall one has an empty key. */
    private array $methods;

    /** @var int[] The assignments that a group hands in. */
    private array $groupassignments;

    /**
     * Loads a course.
     *
     * @param int $courseid
     */
    public function __construct(int $courseid) {
        global $DB;
        $this->criteria = $DB->get_records('course_completion_criteria', ['course' => $courseid]);
        $this->activities = get_fast_modinfo($courseid, -1)->get_cms();
        $isgraded = 'courseid = ? AND gradetype IN (?, ?)';
        $this->items = $DB->get_records_select('grade_items', $isgraded, [$courseid, GRADE_TYPE_VALUE, GRADE_TYPE_SCALE]);
        $methods = $DB->get_records('course_completion_aggr_methd', ['course' => $courseid]);
        $this->methods = array_column($methods, 'method', 'criteriatype');
        $hasassignments = array_filter($this->activities, fn($activity) => $activity->modname === 'assign');
        $ofgroups = ['course' => $courseid, 'teamsubmission' => 1];
        $this->groupassignments = $hasassignments ? $DB->get_fieldset('assign', 'id', $ofgroups) : [];
    }

    /**
     * Returns whether all criteria of a type are needed, or all types.
     *
     * @param int|null $type
     * @return bool
     */
    public function needs_all(?int $type = null): bool {
        return ($this->methods[$type ?? ''] ?? COMPLETION_AGGREGATION_ALL) == COMPLETION_AGGREGATION_ALL;
    }

    /**
     * Returns an activity's main grade item.
     *
     * @param \cm_info $activity
     * @return \stdClass|null
     */
    public function find_item(\cm_info $activity): ?\stdClass {
        return current(array_filter($this->items, fn($item) => self::is_item_of($item, $activity))) ?: null;
    }

    /**
     * Returns the activity whose main grade item this is.
     *
     * @param \stdClass $item
     * @return \cm_info|null
     */
    public function find_activity(\stdClass $item): ?\cm_info {
        return current(array_filter($this->activities, fn($activity) => self::is_item_of($item, $activity))) ?: null;
    }

    /**
     * Returns whether an activity's tables say what each learner did.
     *
     * @param \cm_info $activity
     * @return bool
     */
    public function is_readable(\cm_info $activity): bool {
        if ($activity->modname === 'assign') {
            return !in_array($activity->instance, $this->groupassignments);
        }
        return in_array($activity->modname, attempts::ASSESSED) || self::is_unassessed($activity);
    }

    /**
     * Returns whether an activity is of a kind that assesses nothing.
     *
     * @param \cm_info $activity
     * @return bool
     */
    public static function is_unassessed(\cm_info $activity): bool {
        return in_array($activity->modname, self::UNASSESSED);
    }

    /**
     * Returns whether a view or the learner's own tick completes an activity.
     *
     * @param \cm_info $activity
     * @return bool
     */
    public static function needs_only_view(\cm_info $activity): bool {
        if ($activity->completion != COMPLETION_TRACKING_AUTOMATIC) {
            return true;
        }
        $rules = ((array) $activity->get_custom_data())['customcompletionrules'] ?? [];
        return $activity->completionview && $activity->completiongradeitemnumber === null && !array_filter($rules);
    }

    /**
     * Returns whether a grade item is an activity's main one.
     *
     * @param \stdClass $item
     * @param \cm_info $activity
     * @return bool
     */
    private static function is_item_of(\stdClass $item, \cm_info $activity): bool {
        return $item->itemmodule === $activity->modname && $item->iteminstance == $activity->instance && !$item->itemnumber;
    }
}
