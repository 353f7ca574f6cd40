<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Converts dates in the site's time zone. The bridge uses YYYY-MM-DD for dates and ISO 8601 for timestamps.
 */
final class clock {

    /** @var \DateTimeZone|null the result of zone(); a property, so that tests can set it without a site */
    private static $zone = null;

    /**
     * Returns the first second of a day in the site's time zone, or 0 if the text is not a valid date.
     */
    public static function midnight(string $day): int {
        if (!preg_match('/^(\d{4})-(\d{2})-(\d{2})$/D', $day, $part) || !checkdate($part[2], $part[3], $part[1])) {
            return 0;
        }
        return (new \DateTime($day, self::zone()))->getTimestamp();
    }

    /**
     * Returns the date of a timestamp; empty for 0, which Totara stores for "not set".
     */
    public static function day(int $time): string {
        return $time > 0 ? self::at($time)->format('Y-m-d') : '';
    }

    /**
     * Formats a timestamp with its UTC offset; empty for 0.
     */
    public static function timestamp(int $time): string {
        return $time > 0 ? self::at($time)->format('Y-m-d\TH:i:sP') : '';
    }

    /**
     * Returns the date of a timestamp for people to read. It is the site's day, wherever the reader is.
     */
    public static function display(int $time): string {
        return userdate($time, get_string('strftimedate', 'langconfig'), self::zone()->getName());
    }

    public static function milliseconds(): int {
        return (int) (microtime(true) * 1000);
    }

    public static function zone(): \DateTimeZone {
        return self::$zone = self::$zone ?? \core_date::get_server_timezone_object();
    }

    private static function at(int $time): \DateTime {
        return (new \DateTime('@' . $time))->setTimezone(self::zone());
    }
}
