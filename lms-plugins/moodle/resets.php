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
 * Lists the resets that wait for approval, and approves them. cli/resets.php does the same.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\clock;
use local_esrbridge\reset_queue;
use local_esrbridge\writes;

require(__DIR__ . '/../../config.php');
require_once($CFG->libdir . '/adminlib.php');

admin_externalpage_setup('local_esrbridge_resets');

if (data_submitted() && confirm_sesskey()) {
    $count = writes::run_locked(fn() => reset_queue::approve_waiting(required_param('approve', PARAM_ALPHANUM)));
    $message = get_string($count ? 'waitingapproved' : 'waitingchanged', 'local_esrbridge', $count);
    redirect($PAGE->url, $message, null, $count ? core\notification::SUCCESS : core\notification::ERROR);
}

$waiting = reset_queue::list_waiting();
echo $OUTPUT->header();
echo $OUTPUT->heading(get_string('waiting', 'local_esrbridge'));
echo html_writer::tag('p', get_string($waiting ? 'waitingintro' : 'waitingnone', 'local_esrbridge', count($waiting)));
if ($waiting) {
    $url = new moodle_url($PAGE->url, ['approve' => reset_queue::compute_checksum($waiting)]);
    echo $OUTPUT->single_button($url, get_string('waitingapprove', 'local_esrbridge', count($waiting)));
    $table = new html_table();
    $table->head = [get_string('course'), get_string('user'), get_string('completed', 'local_esrbridge')];
    foreach ($waiting as $reset) {
        $userurl = new moodle_url('/local/esrbridge/index.php', ['userid' => $reset->userid]);
        $user = html_writer::link($userurl, s(fullname(core_user::get_user($reset->userid))));
        $course = context_course::instance($reset->courseid)->get_context_name(false);
        $table->data[] = [$course, $user, clock::display($reset->timecompleted)];
    }
    echo html_writer::table($table);
}
echo $OUTPUT->footer();
