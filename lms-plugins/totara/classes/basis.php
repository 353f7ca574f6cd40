<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * What a completion rests on, and when that was done. The bases of activities, courses and course sets combine alike.
 */
final class basis {
    public const ATTEMPT = 'attempt';
    public const MARK = 'mark';
    public const ATTENDANCE = 'attendance';
    public const SIGN_OFF = 'sign-off';
    public const UPLOAD = 'upload';
    public const PRIOR_LEARNING = 'prior-learning';

    /** Totara's records show that nothing the learner did explains the date. */
    public const UNKNOWN = 'unknown';

    /** Totara no longer has the records that would tell. */
    public const UNRECORDED = '';

    /** @var string one of the constants */
    public $name;

    /** @var int 0 if nothing had to be done */
    public $time;

    public function __construct(string $name, int $time = 0) {
        $this->name = $name;
        $this->time = $time;
    }

    /**
     * Returns the basis of something that needs all of its parts, or null if one is incomplete.
     *
     * @param (self|null)[] $parts
     */
    public static function require_all(array $parts): ?self {
        return self::require_some($parts, count($parts));
    }

    /**
     * Returns the basis of something that needs some of its parts. It is prior learning only if the rest are too few.
     *
     * @param (self|null)[] $parts null for an incomplete one
     */
    public static function require_some(array $parts, int $count): ?self {
        $parts = array_filter($parts);
        if (count($parts) < $count) {
            return null;
        }
        if (!$count) {
            return new self(self::UNKNOWN);
        }
        usort($parts, function (self $first, self $second) {
            return [$first->is_prior_learning(), $second->time] <=> [$second->is_prior_learning(), $first->time];
        });
        $needed = array_slice($parts, 0, $count);
        if (end($needed)->is_prior_learning()) {
            return new self(self::PRIOR_LEARNING, max(array_column($needed, 'time')));
        }
        return $needed[0];
    }

    public function is_prior_learning(): bool {
        return $this->name === self::PRIOR_LEARNING;
    }

    public function is_on_day_of(int $time): bool {
        return clock::day($this->time) === clock::day($time);
    }
}
