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

namespace local_esrbridge\form;

use local_esrbridge\courses;
use local_esrbridge\expiry_settings;
use local_esrbridge\setup;
use local_esrbridge\site_options;

defined('MOODLE_INTERNAL') || die();

require_once($CFG->libdir . '/formslib.php');

/**
 * The form of the set-up page.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class setup_form extends \moodleform {
    /**
     * Defines the form.
     */
    protected function definition(): void {
        global $DB;
        $form = $this->_form;
        $frameworks = array_map('format_string', $DB->get_records_menu('competency_framework', null, 'shortname', 'id, shortname'));
        $options = [0 => get_string('frameworkown', 'local_esrbridge')] + $frameworks;
        $form->addElement('select', 'framework', get_string('frameworkchoice', 'local_esrbridge'), $options);
        $form->setDefault('framework', (int) get_config('local_esrbridge', 'framework'));
        $form->addHelpButton('framework', 'frameworkchoice', 'local_esrbridge');
        $this->add_number('renewaldays', get_string('renewaldays', 'local_esrbridge'), courses::get_renewal_days());
        $form->addHelpButton('renewaldays', 'renewaldays', 'local_esrbridge');
        $limit = (int) get_config('local_esrbridge', 'resetlimit');
        $this->add_number('resetlimit', get_string('resetlimit', 'local_esrbridge'), $limit ?: null);
        $form->addHelpButton('resetlimit', 'resetlimit', 'local_esrbridge');
        foreach (site_options::ALL as $option) {
            $form->addElement('advcheckbox', $option, get_string("option$option", 'local_esrbridge'));
            $form->setDefault($option, (int) site_options::is_on($option));
            $form->addHelpButton($option, "option$option", 'local_esrbridge');
        }
        if (setup::is_done()) {
            $form->addElement('advcheckbox', 'newtoken', get_string('newtoken', 'local_esrbridge'));
        }
        $form->addElement('header', 'periods', get_string('periods', 'local_esrbridge'));
        $intro = get_string(courses::load() ? 'periodsintro' : 'nocourses', 'local_esrbridge');
        $form->addElement('html', \html_writer::tag('p', $intro));
        $problems = setup::describe_problems();
        foreach (courses::load() as $course) {
            $label = format_string($course->fullname) . ' (' . s($course->idnumber) . ')';
            $notes = array_map(s(...), $problems[$course->id]);
            if ($course->recompletiondays) {
                array_unshift($notes, get_string('periodrecompletion', 'local_esrbridge', $course->recompletiondays));
            } else {
                $this->add_number("months$course->id", $label, $course->months);
            }
            if ($notes) {
                $form->addElement('static', "notes$course->id", $course->recompletiondays ? $label : '', implode('<br>', $notes));
            }
        }
        $form->addElement('advcheckbox', 'confirm', get_string('confirm', 'local_esrbridge'));
        $this->add_action_buttons(false, get_string('setuprun', 'local_esrbridge'));
    }

    /**
     * Checks that the numbers are whole and in range, and that earlier resets are confirmed.
     *
     * @param mixed $data
     * @param mixed $files
     * @return array errors by element name
     */
    public function validation(mixed $data, mixed $files): array {
        $errors = [];
        $maximums = ['renewaldays' => setup::MAX_RENEWAL_DAYS, 'resetlimit' => setup::MAX_RESET_LIMIT, 'months' => setup::MAX_MONTHS];
        foreach ($data as $name => $value) {
            $max = $maximums[rtrim($name, '0..9')] ?? 0;
            if ($max && $value !== '' && (!ctype_digit((string) $value) || $value > $max)) {
                $errors[$name] = get_string('numberinvalid', 'local_esrbridge', $max);
            }
        }
        if (!$errors && empty($data['confirm']) && $warnings = self::read_settings($data)->list_warnings()) {
            $errors['confirm'] = implode('<br>', array_map('s', $warnings));
        }
        return $errors;
    }

    /**
     * Returns the submitted settings.
     *
     * @param array $data
     * @return expiry_settings
     */
    public static function read_settings(array $data): expiry_settings {
        $values = array_map(fn($course) => $data["months$course->id"] ?? $course->months ?? '', courses::load());
        $months = array_map(fn($value) => $value === '' ? null : (int) $value, $values);
        $options = array_map(boolval(...), array_intersect_key($data, array_flip(site_options::ALL)));
        return new expiry_settings($months, (int) $data['renewaldays'], (int) ($data['resetlimit'] ?? 0), $options);
    }

    /**
     * Adds a field for a whole number, which may be left empty.
     *
     * @param string $name
     * @param string $label
     * @param int|null $value
     */
    private function add_number(string $name, string $label, ?int $value): void {
        $this->_form->addElement('text', $name, $label, ['size' => 4, 'inputmode' => 'numeric']);
        $this->_form->setType($name, PARAM_RAW_TRIMMED);
        $this->_form->setDefault($name, $value ?? '');
    }
}
