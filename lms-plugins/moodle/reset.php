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
 * Resets one user's course that is due, or puts back the work that a reset archived.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\ledger;
use local_esrbridge\resets;
use local_esrbridge\writes;

require(__DIR__ . '/../../config.php');

require_login(null, false);
$action = optional_param('undo', 0, PARAM_INT) ? 'undo' : 'record';
$params = [$action => required_param($action, PARAM_INT)];
$row = $DB->get_record($action === 'undo' ? resets::TABLE : ledger::TABLE, ['id' => $params[$action]], 'id, userid, courseid');
if (!$row) {
    throw new moodle_exception('resetgone', 'local_esrbridge');
}
$context = context_course::instance($row->courseid);
require_capability('local/esrbridge:correct', $context);

$title = get_string("reset$action", 'local_esrbridge');
$PAGE->set_url('/local/esrbridge/reset.php', $params);
$PAGE->set_context(context_user::instance($row->userid));
$PAGE->set_title($title);
$PAGE->set_heading(fullname(core_user::get_user($row->userid)));
$returnurl = new moodle_url('/local/esrbridge/index.php', ['userid' => $row->userid]);

if (data_submitted() && confirm_sesskey()) {
    $isdone = writes::run_locked(
        fn() => $action === 'undo' ? resets::undo_by_hand($row->id) : resets::perform_by_hand($row->userid, $row->courseid)
    );
    $message = get_string("reset$action" . ($isdone ? 'done' : 'refused'), 'local_esrbridge');
    redirect($returnurl, $message, null, $isdone ? core\notification::SUCCESS : core\notification::ERROR);
}

echo $OUTPUT->header();
echo $OUTPUT->heading($title . ': ' . $context->get_context_name(false));
echo $OUTPUT->confirm(get_string("reset{$action}confirm", 'local_esrbridge'), $PAGE->url, $returnurl);
echo $OUTPUT->footer();
