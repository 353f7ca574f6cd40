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

/**
 * Callbacks that Moodle has no hooks for.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

/**
 * Adds a link to the user's training to their profile.
 *
 * @param core_user\output\myprofile\tree $tree
 * @param stdClass $user the user whose profile it is
 */
function local_esrbridge_myprofile_navigation(core_user\output\myprofile\tree $tree, stdClass $user): void {
    if (local_esrbridge\training_page::can_view($user->id)) {
        $url = new moodle_url('/local/esrbridge/index.php', ['userid' => $user->id]);
        $title = get_string('training', 'local_esrbridge');
        $tree->add_node(new core_user\output\myprofile\node('reports', 'local_esrbridge', $title, null, $url));
    }
}

/**
 * Adds the page Renewals to a teacher's course menu.
 *
 * @param navigation_node $navigation
 * @param stdClass $course
 */
function local_esrbridge_extend_navigation_course(navigation_node $navigation, stdClass $course): void {
    if ($course->idnumber !== '' && local_esrbridge\renewals_page::can_view($course->id)) {
        $url = local_esrbridge\renewals_page::get_url($course->id);
        $navigation->add(get_string('renewals', 'local_esrbridge'), $url, navigation_node::TYPE_SETTING, null, 'local_esrbridge');
    }
}

/**
 * Returns the action of a renewal on the timeline.
 *
 * @param calendar_event $event
 * @param core_calendar\action_factory $factory
 * @return core_calendar\local\event\entities\action_interface
 */
function local_esrbridge_core_calendar_provide_event_action(
    calendar_event $event,
    core_calendar\action_factory $factory
): core_calendar\local\event\entities\action_interface {
    return local_esrbridge\renewal_calendar::create_action($event, $factory);
}

/**
 * Completes the renewals in the timeline's list of events. Moodle calls this for every external function.
 *
 * @param stdClass $function
 * @param array $params
 * @return stdClass|false false to leave the call to Moodle
 */
function local_esrbridge_override_webservice_execution(stdClass $function, array $params): stdClass|false {
    if ($function->name !== 'core_calendar_get_action_events_by_timesort') {
        return false;
    }
    $result = [$function->classname, $function->methodname](...$params);
    local_esrbridge\renewal_calendar::complete_events($result->events);
    return $result;
}

/**
 * Serves a file of the current user's archived work. It is always a download, because a learner may have written it.
 *
 * @param stdClass|null $course
 * @param stdClass|null $cm
 * @param context $context
 * @param string $filearea
 * @param array $args the archive's id, and the file's path
 */
function local_esrbridge_pluginfile(?stdClass $course, ?stdClass $cm, context $context, string $filearea, array $args): void {
    global $PAGE;
    require_login(null, false);
    $PAGE->set_context($context);
    $id = $filearea === local_esrbridge\archive_page::AREA ? (int) array_shift($args) : 0;
    $archive = local_esrbridge\archive_page::load($id);
    if ($file = $archive?->find_file('/' . implode('/', $args))) {
        send_stored_file($file, 0, 0, true);
    }
}
