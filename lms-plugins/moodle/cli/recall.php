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
 * Removes the unexplained completions that an approved recall lists.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\completions;
use local_esrbridge\recall_list;
use local_esrbridge\writes;

define('CLI_SCRIPT', true);

require(__DIR__ . '/../../../config.php');
require_once($CFG->libdir . '/clilib.php');

[$options, $unknown] = cli_get_params(['trust' => '', 'file' => '', 'confirm' => false, 'help' => false], ['h' => 'help']);
if ($unknown) {
    cli_error(get_string('cliunknowoption', 'admin', implode(' ', $unknown)));
}
if ($options['help'] || !$options['trust'] || !$options['file']) {
    cli_writeln(get_string('clirecallhelp', 'local_esrbridge'));
    exit($options['help'] ? 0 : 1);
}
$rows = recall_list::read_rows($options['file']);
if ($rows === null) {
    cli_error(get_string('clirecallfile', 'local_esrbridge'));
}

$records = [];
foreach ($rows as $number => $row) {
    $record = recall_list::find_record($options['trust'], $row);
    if (!$record) {
        cli_writeln(get_string('clirecallskipped', 'local_esrbridge', $number));
        continue;
    }
    $records[$record->id] = $record;
    $name = fullname(core_user::get_user($record->userid));
    $values = ['course' => $row['Certification'], 'name' => $name, 'userid' => $record->userid, 'day' => $row['Achieved on']];
    cli_writeln(get_string('cliwaiting', 'local_esrbridge', $values));
}
if ($options['confirm'] !== true) {
    cli_writeln(get_string('cliconfirm', 'local_esrbridge'));
    exit(0);
}

core\session\manager::set_user(get_admin());
foreach ($records as $record) {
    writes::run_locked(fn() => completions::correct($record, 0));
}
cli_writeln(get_string('clirecallremoved', 'local_esrbridge', count($records)));
