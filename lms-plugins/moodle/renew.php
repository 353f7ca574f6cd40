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
 * Lets a learner start their renewal, and them or a manager undo that.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\early_renewal;
use local_esrbridge\renewal_obstacles;

require(__DIR__ . '/../../config.php');

$course = get_course(required_param('id', PARAM_INT));
$isundo = optional_param('undo', false, PARAM_BOOL);
$userid = $isundo ? optional_param('userid', $USER->id, PARAM_INT) : $USER->id;
$isown = $userid == $USER->id;
require_login($isown ? $course : null, false);
$context = context_course::instance($course->id);
if (!$isown) {
    require_capability('local/esrbridge:correct', $context);
}

$ismanager = has_capability('local/esrbridge:correct', $context);
$action = $isundo ? 'renewundo' : 'renew';
$title = get_string($isundo ? 'renewundo' : 'renewstart', 'local_esrbridge');
$PAGE->set_url('/local/esrbridge/renew.php', ['id' => $course->id] + ($isundo ? ['undo' => 1, 'userid' => $userid] : []));
$PAGE->set_context($context);
$PAGE->set_pagelayout('incourse');
$PAGE->set_title($title);
$PAGE->set_heading($course->fullname);

$returnurl = $isown ? $context->get_url() : new moodle_url('/local/esrbridge/index.php', ['userid' => $userid]);
$refusal = get_string("{$action}refused", 'local_esrbridge');
if (!$isundo && renewal_obstacles::is_blocked($course->id)) {
    redirect($returnurl, get_string('obstacle', 'local_esrbridge'), null, core\notification::ERROR);
}
if (data_submitted() && confirm_sesskey()) {
    $isdone = $isundo ? early_renewal::undo($userid, $course->id, $ismanager) : early_renewal::start($userid, $course->id);
    $message = $isdone ? get_string("{$action}done", 'local_esrbridge') : $refusal;
    redirect($returnurl, $message, null, $isdone ? core\notification::SUCCESS : core\notification::ERROR);
}

$ledger = local_esrbridge\ledger::load($userid, $course->id);
$ledger->criteria = (new local_esrbridge\criteria_reader([$userid]))->read($ledger);
if ($isundo ? !early_renewal::list_undoable($ledger, $ismanager) : !early_renewal::is_offered($ledger)) {
    redirect($returnurl, $refusal, null, core\notification::ERROR);
}
$question = get_string('renewundoconfirm', 'local_esrbridge');
if ($isundo && !early_renewal::list_undoable($ledger)) {
    $question .= '<br><br>' . get_string('renewundonewwork', 'local_esrbridge');
}
if (!$isundo) {
    $names = early_renewal::describe_closing($ledger);
    $question = implode('<br><br>', array_filter([
        get_string('renewconfirm', 'local_esrbridge'),
        $names->activities ? get_string('renewcloses', 'local_esrbridge', implode('; ', $names->activities)) : '',
        $names->certificates ? get_string('renewcertificates', 'local_esrbridge', implode('; ', $names->certificates)) : '',
        get_string('renewundoable', 'local_esrbridge'),
    ]));
}

echo $OUTPUT->header();
echo $OUTPUT->heading($isown ? $title : "$title: " . s(fullname(core_user::get_user($userid))));
echo $OUTPUT->confirm($question, $PAGE->url, $returnurl);
echo $OUTPUT->footer();
