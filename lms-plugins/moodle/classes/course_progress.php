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
 * Makes a course show what a user's ledger says: complete on a day, or ready to be taken again.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_progress {
    /**
     * Updates the course completion and the rating, and saves the ledger. It takes none of the user's work away.
     *
     * @param ledger $ledger
     */
    public static function apply(ledger $ledger): void {
        $own = $ledger->get_own();
        $isearly = $own?->state === ledger::RESET && $own->timeexpires && !$ledger->get_rules()->is_due($own);
        if ($isearly && resets::undo_latest($ledger)) {
            $own->state = ledger::HISTORY; // The days to renew were wrong.
        }
        $chosen = $ledger->choose_current();
        $current = $ledger->get_current();
        $isrenewal = $chosen !== $current && $chosen?->earned && $current && $current->origin !== 'bridge';
        $isrepair = $ledger->needsrepair && $chosen?->origin !== 'bridge';
        if ((!$isrenewal && !$isrepair) || links::list_managed([$ledger->userid])) {
            self::show($ledger, $chosen);
        }
        $ledger->save();
        competencies::update($ledger);
        certificates::update($ledger);
    }

    /**
     * Makes the course show a record, or none.
     *
     * @param ledger $ledger
     * @param \stdClass|null $chosen
     */
    private static function show(ledger $ledger, ?\stdClass $chosen): void {
        $current = $ledger->get_current();
        if ($current && $chosen !== $current) {
            $current->state = ledger::HISTORY;
        }
        if ($chosen && $chosen !== $current) {
            if (!$ledger->timeshown && $chosen->origin !== 'bridge') {
                resets::undo_latest($ledger); // Its expiry or its date was wrong.
            }
            $chosen->state = ledger::CURRENT;
            $chosen->completionid = self::set_time($ledger, $chosen->timecompleted);
            if ($chosen->origin !== 'bridge' && count($ledger->records) > 1) {
                standing_criteria::release(['userid' => $ledger->userid, 'course' => $ledger->course->id]);
            }
        } else if (!$chosen && $ledger->timeshown && $ledger->needsrepair) {
            self::undo_recalculation($ledger);
        } else if (!$chosen && $ledger->timeshown) {
            self::set_time($ledger, 0);
        }
        $ledger->needsrepair = false;
    }

    /**
     * Makes a course incomplete that Moodle completed from old work, and unticks those activities so that new work counts.
     *
     * @param ledger $ledger
     */
    public static function undo_recalculation(ledger $ledger): void {
        global $DB;
        $stale = (new renewal_rule($ledger, $ledger->criteria))->list_stale_parts();
        $activities = ['course' => $ledger->course->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_ACTIVITY];
        foreach ($DB->get_records('course_completion_criteria', $activities) as $criterion) {
            $tick = ['userid' => $ledger->userid, 'coursemoduleid' => $criterion->moduleinstance, 'overrideby' => null];
            if (in_array("cm$criterion->moduleinstance", $stale) && $DB->record_exists('course_modules_completion', $tick)) {
                $DB->set_field('course_modules_completion', 'completionstate', COMPLETION_INCOMPLETE, $tick);
                $DB->delete_records('course_completion_crit_compl', ['userid' => $ledger->userid, 'criteriaid' => $criterion->id]);
            }
        }
        if ($ledger->has_own_record()) {
            standing_criteria::hold($ledger->userid, $ledger->course->id);
        }
        // Otherwise cron would complete it again from a criterion that stays met, such as a date.
        $DB->set_field('course_completions', 'reaggregate', 0, ['id' => self::set_time($ledger, 0)]);
    }

    /**
     * Sets the time of completion, and returns the id of the row.
     *
     * Moodle's own function e-mails the learner, and its event lets other plugins issue certificates.
     *
     * @param ledger $ledger
     * @param int $time 0 for not complete
     * @return int
     */
    private static function set_time(ledger $ledger, int $time): int {
        global $DB;
        $key = ['userid' => $ledger->userid, 'course' => $ledger->course->id];
        // The learner may have met the criteria while the course was complete.
        $values = ['timecompleted' => $time ?: null, 'reaggregate' => $time ? 0 : time()];
        if ($id = $DB->get_field('course_completions', 'id', $key)) {
            $DB->update_record('course_completions', ['id' => $id] + $values);
        } else {
            $id = $DB->insert_record('course_completions', $key + $values + ['timeenrolled' => 0, 'timestarted' => 0]);
        }
        $ledger->timeshown = $time;
        self::clear_caches($ledger);
        return $id;
    }

    /**
     * Drops Moodle's cached copies of a user's progress in a course.
     *
     * @param ledger $ledger
     */
    public static function clear_caches(ledger $ledger): void {
        foreach (['coursecompletion', 'completion'] as $area) {
            \cache::make('core', $area)->delete("{$ledger->userid}_{$ledger->course->id}");
        }
    }
}
