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
 * A number for each of a few courses. Each is a setting of its own, so setting one needs no lock.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_flags {
    /**
     * Names the flags.
     *
     * @param string $prefix
     */
    public function __construct(
        /** @var string The start of the settings' names. */
        private readonly string $prefix
    ) {
    }

    /**
     * Sets a course's flag.
     *
     * @param int $courseid
     * @param int $value
     */
    public function set(int $courseid, int $value = 1): void {
        set_config($this->prefix . $courseid, $value, 'local_esrbridge');
    }

    /**
     * Clears a course's flag.
     *
     * @param int $courseid
     */
    public function clear(int $courseid): void {
        unset_config($this->prefix . $courseid, 'local_esrbridge');
    }

    /**
     * Returns the flags by course id.
     *
     * @return int[]
     */
    public function load(): array {
        $flags = [];
        foreach (get_config('local_esrbridge') as $name => $value) {
            if (str_starts_with($name, $this->prefix)) {
                $flags[substr($name, strlen($this->prefix))] = (int) $value;
            }
        }
        return $flags;
    }
}
