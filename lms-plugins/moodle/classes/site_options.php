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
 * The choices that a site makes in the set-up.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class site_options {
    /** @var string Renewals are on learners' calendars and timelines, and they are sent reminders. */
    public const REMINDERS = 'reminders';

    /** @var string The plugin resets courses, and replaces certificates. */
    public const RESETS = 'resets';

    /** @var string[] Each is on until an administrator turns it off. */
    public const ALL = [self::REMINDERS, self::RESETS];

    /**
     * Returns whether an option is on.
     *
     * @param string $option
     * @return bool
     */
    public static function is_on(string $option): bool {
        return (bool) get_config('local_esrbridge', $option);
    }

    /**
     * Turns an option on or off.
     *
     * @param string $option
     * @param bool $ison
     */
    public static function set(string $option, bool $ison): void {
        set_config($option, (int) $ison, 'local_esrbridge');
    }
}
