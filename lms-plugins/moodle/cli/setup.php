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
 * Sets a site up for ESR Bridge. The set-up page does the same.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

use local_esrbridge\courses;
use local_esrbridge\setup;
use local_esrbridge\site_options;

define('CLI_SCRIPT', true);

require(__DIR__ . '/../../../config.php');
require_once($CFG->libdir . '/clilib.php');

$defaults = [
    'months' => '', 'renewal-days' => null, 'reset-limit' => null, 'framework' => '0', 'new-token' => false, 'confirm' => false,
    'reminders' => null, 'resets' => null, 'help' => false,
];
[$options, $unknown] = cli_get_params($defaults, ['h' => 'help']);
if ($unknown) {
    cli_error(get_string('cliunknowoption', 'admin', implode(' ', $unknown)));
}
if ($options['help']) {
    cli_writeln(get_string('clihelp', 'local_esrbridge'));
    exit(0);
}
$names = array_map(fn($argument) => strtok($argument, '='), $argv);
if ($repeated = array_diff_key($names, array_unique($names))) {
    cli_error(get_string('clirepeated', 'local_esrbridge', current($repeated)));
}

$iswithin = fn($value, int $max) => is_string($value) && ctype_digit($value) && $value <= $max;
$months = [];
foreach (array_filter(explode(',', $options['months']), 'strlen') as $item) {
    if (!preg_match('/^(.+):([^:]*)$/', trim($item), $parts) || !$iswithin($parts[2], setup::MAX_MONTHS)) {
        cli_error(get_string('climonths', 'local_esrbridge', ['item' => $item, 'max' => setup::MAX_MONTHS]));
    }
    $course = courses::by_idnumber()[$parts[1]] ?? cli_error(get_string('clicourse', 'local_esrbridge', $parts[1]));
    if (isset($months[$course->id])) {
        cli_error(get_string('clirepeated', 'local_esrbridge', $course->idnumber));
    }
    if ($course->recompletiondays) {
        cli_writeln(get_string('clirecompletion', 'local_esrbridge', $course->idnumber));
    }
    $months[$course->id] = (int) $parts[2];
}
foreach (['renewal-days' => setup::MAX_RENEWAL_DAYS, 'reset-limit' => setup::MAX_RESET_LIMIT] as $name => $max) {
    if ($options[$name] !== null && !$iswithin($options[$name], $max)) {
        cli_error("--$name: " . get_string('numberinvalid', 'local_esrbridge', $max));
    }
}
$switches = ['reminders' => site_options::REMINDERS, 'resets' => site_options::RESETS];
$chosen = [];
foreach ($switches as $name => $option) {
    if (!in_array($options[$name], [null, 'yes', 'no'], true)) {
        cli_error(get_string('cliswitch', 'local_esrbridge', $name));
    }
    $chosen[$option] = $options[$name] === null ? site_options::is_on($option) : $options[$name] === 'yes';
}
$frameworkid = $iswithin($options['framework'], PHP_INT_MAX) ? (int) $options['framework'] : -1;
if ($frameworkid && !core_competency\competency_framework::record_exists($frameworkid)) {
    cli_error(get_string('cliframework', 'local_esrbridge'));
}
$settings = new local_esrbridge\expiry_settings(
    $months,
    (int) ($options['renewal-days'] ?? courses::get_renewal_days()),
    (int) ($options['reset-limit'] ?? get_config('local_esrbridge', 'resetlimit')),
    $chosen
);
if ($warnings = implode("\n", $settings->list_warnings())) {
    $options['confirm'] ? cli_writeln("$warnings\n") : cli_error("$warnings\n" . get_string('cliconfirm', 'local_esrbridge'));
}

core\session\manager::set_user(get_admin());
$settings->save();
$token = setup::run($frameworkid, (bool) $options['new-token']);

cli_writeln(get_string('setupdone', 'local_esrbridge') . "\n");
foreach ($chosen as $option => $ison) {
    cli_writeln(get_string("option$option", 'local_esrbridge') . ': ' . get_string($ison ? 'yes' : 'no'));
}
cli_writeln('');
$problems = setup::describe_problems();
foreach (courses::load() as $course) {
    $period = match (true) {
        $course->recompletiondays > 0 => [get_string('periodrecompletion', 'local_esrbridge', $course->recompletiondays)],
        $course->months > 0 => [get_string('cliperiod', 'local_esrbridge', $course->months)],
        $course->months === 0 => [get_string('noexpiry', 'local_esrbridge') . '.'],
        default => [],
    };
    cli_writeln("$course->idnumber: " . implode(' ', [...$period, ...$problems[$course->id]]));
}
cli_writeln(courses::load() ? '' : get_string('nocourses', 'local_esrbridge') . "\n");
cli_writeln(get_string('settingsintro', 'local_esrbridge') . "\n\n" . setup::format_settings() . "\n");
cli_writeln(get_string($token ? 'tokennew' : 'tokenkept', 'local_esrbridge') . ($token ? "\n\n$token" : ''));
