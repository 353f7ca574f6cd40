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

namespace local_esrbridge;

/**
 * New periods, renewal days, reset limit and options from the set-up, and what they would bring forward.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class expiry_settings {
    /**
     * Creates the settings.
     *
     * @param array $months
     * @param int $renewaldays
     * @param int $resetlimit
     * @param array $options
     */
    public function __construct(
        /** @var array The periods to change, by course id, as courses::set_months() takes them. */
        private readonly array $months,
        /** @var int How many days before its expiry a course is reset. */
        private readonly int $renewaldays,
        /** @var int How many resets may fall due in one night without approval, or 0 for the automatic limit. */
        private readonly int $resetlimit,
        /** @var bool[] The site's options to change, by name. */
        private readonly array $options = []
    ) {
    }

    /**
     * Returns a sentence for each shorter or removed period, and for each course in which more would be due tonight.
     *
     * @return array
     */
    public function list_warnings(): array {
        global $DB;
        [$before, $after] = [courses::load(), courses::preview($this->months)];
        $hassameperiods = array_column($before, 'period') === array_column($after, 'period');
        if ($hassameperiods && $this->renewaldays <= courses::get_renewal_days()) {
            return [];
        }
        \core_php_time_limit::raise(600);
        $userids = comparison::list_users();
        $due = array_diff_key(
            reset_queue::list_upcoming($userids, $after, $this->renewaldays),
            reset_queue::list_upcoming($userids)
        );
        $managed = array_flip($DB->get_fieldset(links::TABLE, 'userid', ['managed' => 1]));
        $warnings = [];
        foreach ($after as $id => $course) {
            $resets = array_filter($due, fn($reset) => $reset['courseid'] == $id);
            $values = [
                'course' => $course->idnumber, 'old' => $before[$id]->months, 'new' => $course->months, 'count' => count($resets),
                'managed' => count(array_filter($resets, fn($reset) => isset($managed[$reset['userid']]))),
            ];
            if (!$course->recompletiondays && $course->months && $course->months < $before[$id]->months) {
                $warnings[] = get_string('warnshorter', 'local_esrbridge', $values);
            }
            if ($before[$id]->period && $course->months === null && !$course->period) {
                $warnings[] = get_string('warnremoved', 'local_esrbridge', $values);
            }
            if ($resets) {
                $warnings[] = get_string('warndue', 'local_esrbridge', $values);
            }
        }
        $limit = reset_queue::get_limit($this->resetlimit);
        $resets = $this->options[site_options::RESETS] ?? site_options::is_on(site_options::RESETS);
        return $due && $resets ? [...$warnings, get_string('warnresets', 'local_esrbridge', $limit)] : $warnings;
    }

    /**
     * Stores the settings.
     */
    public function save(): void {
        courses::remember_periods();
        foreach ($this->months as $courseid => $months) {
            courses::set_months($courseid, $months);
        }
        set_config('renewaldays', $this->renewaldays, 'local_esrbridge');
        set_config('resetlimit', $this->resetlimit, 'local_esrbridge');
        foreach ($this->options as $option => $ison) {
            site_options::set($option, $ison);
        }
    }
}
