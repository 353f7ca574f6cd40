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

use local_esrbridge\clock;

defined('MOODLE_INTERNAL') || die();

require_once($CFG->libdir . '/formslib.php');

/**
 * The form that corrects or removes a completion.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class correction_form extends \moodleform {
    /**
     * Defines the form.
     */
    protected function definition(): void {
        $form = $this->_form;
        $options = ['startyear' => 1990, 'stopyear' => (int) date('Y') + 1, 'timezone' => clock::zone()->getName()];
        $form->addElement('date_selector', 'completed', get_string('completed', 'local_esrbridge'), $options);
        $form->addElement('advcheckbox', 'remove', get_string('remove', 'local_esrbridge'));
        $form->disabledIf('completed', 'remove', 'checked');
        $this->add_action_buttons();
    }

    /**
     * Checks that the day is not in the future.
     *
     * @param mixed $data
     * @param mixed $files
     * @return array errors by element name
     */
    public function validation(mixed $data, mixed $files): array {
        return !$data['remove'] && $data['completed'] > time() ? ['completed' => get_string('datefuture', 'local_esrbridge')] : [];
    }
}
