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
 * The events that the plugin observes.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

defined('MOODLE_INTERNAL') || die();

$observers = [
    ['eventname' => '\core\event\course_reset_ended', 'callback' => '\local_esrbridge\callbacks::record_reset'],
    ['eventname' => '\local_recompletion\event\completion_reset', 'callback' => '\local_esrbridge\callbacks::record_reset'],
    ['eventname' => '\core\event\user_deleted', 'callback' => '\local_esrbridge\callbacks::delete_user'],
    ['eventname' => '\core\event\course_deleted', 'callback' => '\local_esrbridge\callbacks::delete_course'],
    ['eventname' => '\core\event\course_content_deleted', 'callback' => '\local_esrbridge\callbacks::record_emptying'],
    ['eventname' => '\core\event\course_module_deleted', 'callback' => '\local_esrbridge\callbacks::record_deleted_part'],
    ['eventname' => '\core\event\grade_item_deleted', 'callback' => '\local_esrbridge\callbacks::record_deleted_part'],
    ['eventname' => '\core\event\course_module_updated', 'callback' => '\local_esrbridge\callbacks::record_unlocking'],
    ['eventname' => '\core\event\course_module_updated', 'callback' => '\local_esrbridge\callbacks::queue_course_check'],
    ['eventname' => '\core\event\course_section_updated', 'callback' => '\local_esrbridge\callbacks::queue_course_check'],
    ['eventname' => '\core\event\course_completion_updated', 'callback' => '\local_esrbridge\callbacks::queue_course_check'],
    ['eventname' => '\mod_quiz\event\attempt_deleted', 'callback' => '\local_esrbridge\callbacks::record_deleted_attempt'],
    ['eventname' => '\mod_scorm\event\attempt_deleted', 'callback' => '\local_esrbridge\callbacks::record_deleted_attempt'],
    ['eventname' => '\core\event\email_failed', 'callback' => '\local_esrbridge\learner_message::note_failure'],
    // They run after the learner's transaction, so that a fault in them cannot lose their work.
    ['eventname' => '*', 'callback' => '\local_esrbridge\work_recorder::observe', 'internal' => false],
    ['eventname' => '*', 'callback' => '\local_esrbridge\work_checks::observe', 'internal' => false],
];
