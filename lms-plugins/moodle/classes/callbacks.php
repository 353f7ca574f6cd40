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
    /** @var string Moodle's reset of a course has further options, which change only its dates, roles, groups or notes. */
    private const OPTIONS_THAT_DELETE_WORK = '/reset_(?!start_date|end_date|roles|group|events|notes|comments|competency)/';

    /**
     * Adds the notices of a course's page. A package's page has them too, because it reopens the old attempt by default.
     *
     * @param \core\hook\output\before_http_headers $hook
     */
    public static function add_course_notice(\core\hook\output\before_http_headers $hook): void {
        global $COURSE, $USER;
        $ispage = self::is_at('/course/view.php') || self::is_at('/mod/scorm/view.php');
        if (during_initial_install() || !$ispage || !isloggedin() || !setup::is_done() || $COURSE->idnumber === '') {
            return;
        }
        if ($notice = course_notice::load($USER->id, $COURSE->id)) {
            $level = $notice->is_reassuring() ? \core\notification::SUCCESS : \core\notification::WARNING;
            \core\notification::add($notice->render(), $level);
        }
        if ($count = renewals_page::count_uncounted($COURSE->id)) {
            $link = \html_writer::link(renewals_page::get_url($COURSE->id), get_string('renewals', 'local_esrbridge'));
            \core\notification::warning(get_string('renewalswaiting', 'local_esrbridge', $count) . " $link");
        }
    }

    /**
     * Tells a course's teachers and managers that it is mapped, on its page and where they edit or delete it.
     *
     * @param \core\hook\output\before_http_headers $hook
     */
    public static function add_mapping_notice(\core\hook\output\before_http_headers $hook): void {
        global $COURSE;
        $isdeletion = self::is_at('/course/delete.php');
        $ispage = $isdeletion || self::is_at('/course/view.php') || self::is_at('/course/edit.php');
        // A saved form is followed by another page, which would show the line twice.
        if (during_initial_install() || !$ispage || !isloggedin() || data_submitted()) {
            return;
        }
        $courseid = $isdeletion ? optional_param('id', SITEID, PARAM_INT) : (int) $COURSE->id;
        $line = mapping_notice::describe($courseid);
        $context = $line ? \context_course::instance($courseid, IGNORE_MISSING) : null;
        if ($context && has_any_capability(['moodle/course:update', confirmations::CAPABILITY], $context)) {
            \core\notification::info($line);
        }
    }

    /**
     * Adds "My training" to the user menu.
     *
     * @param \core_user\hook\extend_user_menu $hook
     */
    public static function extend_user_menu(\core_user\hook\extend_user_menu $hook): void {
        if (!setup::is_done() || isguestuser()) {
            return;
        }
        $url = new \moodle_url('/local/esrbridge/index.php');
        $title = get_string('mytraining', 'local_esrbridge');
        // Moodle 5.3 has deprecated the other method.
        if (method_exists($hook, 'add_menu_item')) {
            $hook->add_menu_item(new \core_user\output\user_action_menu\link($url, $title));
            return;
        }
        $item = ['itemtype' => 'link', 'url' => $url, 'title' => $title, 'titleidentifier' => 'mytraining,local_esrbridge'];
        $hook->add_navitem((object) $item);
    }

    /**
     * Notes a reset of a course, or of one user's course, so that it is not taken for a removal.
     *
     * @param \core\event\base $event
     */
    public static function record_reset(\core\event\base $event): void {
        lost_completions::record_reset($event->courseid, (int) $event->relateduserid);
        $options = array_keys(array_filter($event->other['reset_options'] ?? []));
        if (preg_grep(self::OPTIONS_THAT_DELETE_WORK, $options)) {
            lost_completions::record_clearing($event->courseid, 0);
        }
    }

    /**
     * Notes that a teacher has deleted a learner's attempt, which is how one learner is asked to take a test again.
     *
     * @param \core\event\base $event
     */
    public static function record_deleted_attempt(\core\event\base $event): void {
        if ($event->relateduserid && $event->relateduserid != $event->userid) {
            lost_completions::record_clearing($event->courseid, $event->relateduserid);
        }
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
     * Has cron find out whether an edited course can be renewed.
     *
     * @param \core\event\base $event
     */
    public static function queue_course_check(\core\event\base $event): void {
        if (!during_initial_install() && setup::is_done() && get_course($event->courseid)->idnumber !== '') {
            $task = new task\check_course();
            $task->set_custom_data(['courseid' => (int) $event->courseid]);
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
        foreach ([ledger::TABLE, recorded_work::TABLE, evidence::TABLE, enrolments::TABLE, links::TABLE] as $table) {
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
        competencies::forget($event->objectid);
        $DB->delete_records(enrolments::TABLE, ['courseid' => $event->objectid]);
        $DB->delete_records(recorded_work::TABLE, ['courseid' => $event->objectid]);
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
     * Returns whether the current page is a script of Moodle's.
     *
     * @param string $path
     * @return bool
     */
    private static function is_at(string $path): bool {
        global $PAGE;
        return $PAGE->has_set_url() && $PAGE->url->compare(new \moodle_url($path), URL_MATCH_BASE);
    }
}
