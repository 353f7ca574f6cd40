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
 * Shows a user's training.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

require(__DIR__ . '/../../config.php');

require_login(null, false);
$userid = optional_param('userid', $USER->id, PARAM_INT);
$user = core_user::get_user($userid, '*', MUST_EXIST);
core_user::require_active_user($user);
$context = context_user::instance($userid);
if (!local_esrbridge\training_page::can_view($userid)) {
    throw new required_capability_exception($context, 'local/esrbridge:viewtraining', 'nopermissions', '');
}

$title = get_string($userid == $USER->id ? 'mytraining' : 'training', 'local_esrbridge');
$PAGE->set_url('/local/esrbridge/index.php', ['userid' => $userid]);
$PAGE->set_context($context);
$PAGE->set_pagelayout('report');
$PAGE->set_title($title);
$PAGE->set_heading(fullname($user));

echo $OUTPUT->header();
echo $OUTPUT->heading($title);
echo $OUTPUT->render_from_template('local_esrbridge/training', local_esrbridge\training_page::export($userid));
echo $OUTPUT->footer();
