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
 * Corrects or removes a completion. Moodle has no page for that.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\completions;
use local_esrbridge\ledger;
use local_esrbridge\training_page;
use local_esrbridge\writes;

require(__DIR__ . '/../../config.php');

require_login(null, false);
$record = $DB->get_record(ledger::TABLE, ['id' => required_param('id', PARAM_INT)], '*', MUST_EXIST);
$context = context_course::instance($record->courseid);
require_capability('local/esrbridge:correct', $context);

$title = get_string('correct', 'local_esrbridge');
$PAGE->set_url('/local/esrbridge/correct.php', ['id' => $record->id]);
$PAGE->set_context(context_user::instance($record->userid));
$PAGE->set_title($title);
$PAGE->set_heading(fullname(core_user::get_user($record->userid)));

$returnurl = new moodle_url('/local/esrbridge/index.php', ['userid' => $record->userid]);
$form = new local_esrbridge\form\correction_form($PAGE->url);
$form->set_data(['completed' => $record->timecompleted]);
if ($form->is_cancelled() || !ledger::is_present($record)) {
    redirect($returnurl);
} else if ($data = $form->get_data()) {
    writes::run_locked(fn() => completions::correct($record, $data->remove ? 0 : $data->completed));
    redirect($returnurl, get_string('changessaved'), null, core\output\notification::NOTIFY_SUCCESS);
}

echo $OUTPUT->header();
echo $OUTPUT->heading($title . ': ' . $context->get_context_name(false));
echo html_writer::tag('p', training_page::describe($record));
echo html_writer::tag('p', get_string($record->origin === 'bridge' ? 'correctcopy' : 'correctown', 'local_esrbridge'));
$form->display();
echo $OUTPUT->footer();
