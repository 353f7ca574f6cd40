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
 * Shows a learner the work and feedback in one of their archives.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

require(__DIR__ . '/../../config.php');

require_login(null, false);
$PAGE->set_context(context_user::instance($USER->id));
$returnurl = new moodle_url('/local/esrbridge/index.php');
$archive = local_esrbridge\archive_page::load(required_param('id', PARAM_INT));
if (!$archive) {
    throw new moodle_exception('archivegone', 'local_esrbridge', $returnurl);
}

$title = get_string('archives', 'local_esrbridge');
$PAGE->set_url($archive->get_url());
$PAGE->set_pagelayout('report');
$PAGE->set_title($title);
$PAGE->set_heading(fullname($USER));

echo $OUTPUT->header();
echo $OUTPUT->heading("$title: " . context_course::instance($archive->reset->courseid)->get_context_name(false));
echo $OUTPUT->render_from_template('local_esrbridge/archive', $archive->export());
echo html_writer::link($returnurl, get_string('mytraining', 'local_esrbridge'));
echo $OUTPUT->footer();
