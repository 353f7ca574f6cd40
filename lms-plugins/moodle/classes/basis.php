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
 * What a completion, or a result towards one, rests on. It is empty where nothing records that.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class basis {
    /** @var string A passed attempt. */
    public const ATTEMPT = 'attempt';

    /** @var string A teacher's passing mark. */
    public const MARK = 'mark';

    /** @var string An attended session. */
    public const ATTENDANCE = 'attendance';

    /** @var string A teacher's tick, or a date that someone entered. */
    public const SIGN_OFF = 'sign-off';

    /** @var string The plugin cannot tell what the learner did. */
    public const UNKNOWN = 'unknown';

    /** @var string The learner viewed, ticked or tried something that needs no pass. */
    public const VIEW = 'view';

    /** @var string The learner missed a session. */
    public const ABSENCE = 'absence';

    /** @var string The register said that they attended, and was corrected. */
    public const REVOKED = 'revoked';

    /** @var string The record was stored without a basis, and the next comparison finds it. */
    public const UNCHECKED = 'unchecked';

    /**
     * Returns whether a basis is an assessment, which is more than a view.
     *
     * @param string $basis
     * @return bool
     */
    public static function is_assessed(string $basis): bool {
        return in_array($basis, [self::ATTEMPT, self::MARK, self::ATTENDANCE, self::SIGN_OFF], true);
    }

    /**
     * Returns whether a basis says that the learner was not there.
     *
     * @param string $basis
     * @return bool
     */
    public static function is_absent(string $basis): bool {
        return $basis === self::ABSENCE || $basis === self::REVOKED;
    }

    /**
     * Returns the value that the bridge knows a basis by.
     *
     * @param string $basis
     * @return string
     */
    public static function get_reported(string $basis): string {
        return match ($basis) {
            self::VIEW => self::ATTEMPT,
            self::REVOKED, self::UNCHECKED => '',
            default => $basis,
        };
    }

    /**
     * Returns the kind of uncounted work that has a basis: a mark, an attempt or a view.
     *
     * @param string $basis
     * @return string
     */
    public static function get_uncounted(string $basis): string {
        return in_array($basis, [self::ATTEMPT, self::VIEW], true) ? $basis : self::MARK;
    }
}
