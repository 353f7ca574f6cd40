<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

// Shows a learner, and whoever may see their Record of Learning, the training that came from ESR.

require_once(__DIR__ . '/../../config.php');

require_login(null, false);

$userid = optional_param('userid', $USER->id, PARAM_INT);
$training = new \local_esrbridge\training($userid);
$PAGE->set_context(context_system::instance());
$PAGE->set_url($training->get_url());
$PAGE->set_pagelayout('report');
if (!$training->is_visible()) {
    throw new moodle_exception('trainingrefused', 'local_esrbridge');
}

$title = get_string('training', 'local_esrbridge');
$record = get_string('recordoflearning', 'totara_core');
if ($userid != $USER->id) {
    $name = fullname(core_user::get_user($userid, '*', MUST_EXIST));
    $title = get_string('trainingof', 'local_esrbridge', $name);
    $record = get_string('recordoflearningforname', 'totara_core', $name);
}
$PAGE->set_title($title);
$PAGE->set_heading($SITE->fullname);
if (\totara_core\advanced_feature::is_enabled('recordoflearning')) {
    $PAGE->navbar->add($record, new moodle_url('/totara/plan/record/index.php', ['userid' => $userid]));
}
$PAGE->navbar->add(get_string('training', 'local_esrbridge'));

$sections = [];
foreach (['certifications' => $training->list_completions(), 'evidence' => $training->list_evidence()] as $kind => $items) {
    $rows = [];
    foreach ($items as $item) {
        $completed = \local_esrbridge\clock::display($item->timecompleted);
        $rows[] = ['name' => $item->name, 'completed' => $completed, 'status' => $item->describe()];
    }
    if ($rows) {
        $sections[] = ['heading' => get_string("training$kind", 'local_esrbridge'), 'rows' => $rows];
    }
}

echo $OUTPUT->header();
echo $OUTPUT->heading(format_string($title));
echo $OUTPUT->render_from_template('local_esrbridge/training', ['sections' => $sections]);
echo $OUTPUT->footer();
