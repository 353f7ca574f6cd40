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
 * Handles Moodle's hooks and events.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class callbacks {
    /**
     * Tells a learner on a course's page that it is complete or due. Its activities show nothing of transferred training.
     *
     * @param \core\hook\output\before_http_headers $hook
     */
    public static function add_course_notice(\core\hook\output\before_http_headers $hook): void {
        global $COURSE, $DB, $PAGE, $USER;
        $iscoursepage = $PAGE->has_set_url() && $PAGE->url->compare(new \moodle_url('/course/view.php'), URL_MATCH_BASE);
        if (during_initial_install() || !$iscoursepage || !isloggedin() || !setup::is_done()) {
            return;
        }
        if (!$DB->record_exists(ledger::TABLE, ['userid' => $USER->id, 'courseid' => $COURSE->id])) {
            return;
        }
        $ledger = training_page::load_ledgers($USER->id)[$COURSE->id] ?? null;
        $record = $ledger?->get_leading();
        if ($record && ($record->origin === 'bridge' || $record->timeexpires)) {
            $iscurrent = (bool) $ledger->get_current();
            $sentences = [
                training_page::describe($record),
                $iscurrent ? '' : get_string(self::awaits_mark($ledger) ? 'awaitsmark' : 'takeagain', 'local_esrbridge'),
                $ledger->get_due() ? get_string('askforreset', 'local_esrbridge') : '',
                \html_writer::link(new \moodle_url('/local/esrbridge/index.php'), get_string('mytraining', 'local_esrbridge')),
            ];
            $isvalid = $iscurrent && !ledger::get_site_rules()->has_expired($record);
            $level = $isvalid ? \core\notification::SUCCESS : \core\notification::WARNING;
            \core\notification::add(implode(' ', array_filter($sentences)), $level);
        }
    }

    /**
     * Adds "My training" to the user menu.
     *
     * @param \core_user\hook\extend_user_menu $hook
     */
    public static function extend_user_menu(\core_user\hook\extend_user_menu $hook): void {
        if (setup::is_done() && !isguestuser()) {
            $hook->add_navitem((object) [
                'itemtype' => 'link',
                'url' => new \moodle_url('/local/esrbridge/index.php'),
                'title' => get_string('mytraining', 'local_esrbridge'),
                'titleidentifier' => 'mytraining,local_esrbridge',
            ]);
        }
    }

    /**
     * Notes a reset of a course, or of one user's course, so that it is not taken for a removal.
     *
     * @param \core\event\base $event
     */
    public static function record_reset(\core\event\base $event): void {
        lost_completions::record_reset($event->courseid, (int) $event->relateduserid);
    }

    /**
     * Notes that saving an activity has deleted its course's completions, as it does if its completion was unlocked.
     *
     * @param \core\event\course_module_updated $event
     */
    public static function record_unlocking(\core\event\course_module_updated $event): void {
        if (!during_initial_install() && lost_completions::has_lost_all($event->courseid)) {
            lost_completions::record_loss($event->courseid);
        }
    }

    /**
     * Has cron check a managed account's new completion.
     *
     * @param \core\event\course_completed $event
     */
    public static function queue_check(\core\event\course_completed $event): void {
        if (links::list_managed([$event->relateduserid])) {
            $task = new task\check_completion();
            $task->set_custom_data(['userid' => $event->relateduserid]);
            \core\task\manager::queue_adhoc_task($task, true);
        }
    }

    /**
     * Deletes a deleted user's data. The next read of the feed reports their courses as gone.
     *
     * @param \core\event\user_deleted $event
     */
    public static function delete_user(\core\event\user_deleted $event): void {
        global $DB;
        resets::discard(['userid' => $event->objectid]);
        foreach ([ledger::TABLE, evidence::TABLE, enrolments::TABLE, links::TABLE] as $table) {
            $DB->delete_records($table, ['userid' => $event->objectid]);
        }
    }

    /**
     * Deletes a deleted course's data. Its period stays, for the copy that gets its ID number.
     *
     * @param \core\event\course_deleted $event
     */
    public static function delete_course(\core\event\course_deleted $event): void {
        global $DB;
        resets::discard(['courseid' => $event->objectid]);
        restored_ledgers::forget($event->objectid);
        $DB->delete_records(enrolments::TABLE, ['courseid' => $event->objectid]);
        // The days that were no training stay, or an older backup of the course would bring them back.
        $params = [$event->objectid, ledger::REMOVED, ledger::WITHDRAWN];
        $DB->delete_records_select(ledger::TABLE, 'courseid = ? AND state NOT IN (?, ?)', $params);
    }

    /**
     * Notes that a course has been emptied, as it is before a backup is restored over it.
     *
     * @param \core\event\course_content_deleted $event
     */
    public static function record_emptying(\core\event\course_content_deleted $event): void {
        lost_completions::record_loss($event->courseid);
        course_archives::watch($event->courseid);
    }

    /**
     * Notes that an activity or a grade item has been deleted, which archives may have work in.
     *
     * @param \core\event\base $event
     */
    public static function record_deleted_part(\core\event\base $event): void {
        $kind = $event instanceof \core\event\course_module_deleted ? 'cm' : 'item';
        course_archives::watch($event->courseid, $kind . $event->objectid);
    }

    /**
     * Returns whether the course needs work that the learner has handed in since their last training, and nobody has marked.
     *
     * @param ledger $ledger
     * @return bool
     */
    private static function awaits_mark(ledger $ledger): bool {
        $unmet = array_filter($ledger->criteria->list_single(), fn($criterion) => !$criterion->ismet);
        $parts = array_column($unmet, 'part');
        $isneeded = fn($activity) => in_array($activity->modname, ['assign', 'quiz']) && in_array("cm$activity->id", $parts);
        $attempts = new attempts([$ledger->userid]);
        foreach (array_filter(get_fast_modinfo($ledger->course->id)->get_cms(), $isneeded) as $activity) {
            $latest = result::choose_best($attempts->list_results($ledger->userid, $activity));
            if ($latest && $latest->score === null && $latest->time > $ledger->get_leading()->timecompleted) {
                return true;
            }
        }
        return false;
    }
}
