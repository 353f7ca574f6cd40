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
 * Lists the resets that wait for approval, and approves them. The page resets.php does the same.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\clock;
use local_esrbridge\courses;
use local_esrbridge\reset_queue;
use local_esrbridge\writes;

define('CLI_SCRIPT', true);

require(__DIR__ . '/../../../config.php');
require_once($CFG->libdir . '/clilib.php');

[$options, $unknown] = cli_get_params(['approve' => null, 'help' => false], ['h' => 'help']);
if ($unknown) {
    cli_error(get_string('cliunknowoption', 'admin', implode(' ', $unknown)));
}
if ($options['help']) {
    cli_writeln(get_string('cliresetshelp', 'local_esrbridge'));
    exit(0);
}
if ($options['approve'] !== null) {
    core\session\manager::set_user(get_admin());
    $count = writes::run_locked(fn() => reset_queue::approve_waiting((string) $options['approve']));
    $count || cli_error(get_string('waitingchanged', 'local_esrbridge'));
    cli_writeln(get_string('waitingapproved', 'local_esrbridge', $count));
    exit(0);
}

$waiting = reset_queue::list_waiting();
foreach ($waiting as $reset) {
    $course = courses::load()[$reset->courseid]->idnumber ?? $reset->courseid;
    $name = fullname(core_user::get_user($reset->userid));
    $values = ['course' => $course, 'name' => $name, 'userid' => $reset->userid, 'day' => clock::day($reset->timecompleted)];
    cli_writeln(get_string('cliwaiting', 'local_esrbridge', $values));
}
cli_writeln(get_string($waiting ? 'waitingintro' : 'waitingnone', 'local_esrbridge', count($waiting)));
if ($waiting) {
    cli_writeln(get_string('cliapprove', 'local_esrbridge', reset_queue::compute_checksum($waiting)));
}
