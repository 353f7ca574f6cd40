<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Decides whether a user's courses are newer training than their last completion. It reads and writes nothing.
 */
final class renewal_rule {
    /** Work this soon after the site's own training belongs to that training. */
    private const SAME_TRAINING_DAYS = 14;

    /** Earlier than any work. The time of what was never done is 0. */
    private const EVER = 1;

    /** @var \stdClass|null the last day of completion */
    public $last = null;

    /** @var int work from this time onwards is newer than the last completion */
    public $since = 0;

    /** @var int a course that was completed from this time onwards has not certified the user yet */
    public $unusedsince = 0;

    /**
     * @param \stdClass[] $days the user's days in one certification
     */
    public function __construct(array $days) {
        foreach ($days as $day) {
            if ($day->state !== days::PRESENT) {
                continue;
            }
            if ($day->timecompleted > ($this->last->timecompleted ?? 0)) {
                $this->last = $day;
            }
            if ($day->origin !== 'bridge') {
                $this->unusedsince = max($this->unusedsince, self::end_day($day->timecompleted, self::SAME_TRAINING_DAYS));
            }
        }
        $this->since = max($this->unusedsince, $this->last ? self::end_day($this->last->timecompleted) : self::EVER);
    }

    /**
     * Returns the latest training that completes either path, or null.
     *
     * @param course_sets[] $paths by path
     * @param course_work[] $work by course id
     */
    public function find(array $paths, array $work): ?basis {
        $courses = [];
        foreach ($work as $courseid => $course) {
            $courses[$courseid] = $course->find_latest($this->since, $this->unusedsince);
        }
        $found = [];
        foreach ($paths as $number => $path) {
            $basis = $path->find_basis(array_filter($courses));
            if (!$basis || $basis->time < $this->since || $this->is_practice($basis)) {
                continue;
            }
            if ($number === course_sets::PRIMARY_PATH || $basis->time <= ($this->last->timeexpires ?? 0)) {
                $found[] = $basis;
            }
        }
        return basis::require_some($found, 1);
    }

    /**
     * Over training from ESR everything counts, because it would have certified someone who brought none.
     */
    private function is_practice(basis $basis): bool {
        $hasown = $this->last && $this->last->origin !== 'bridge';
        if (!$hasown || in_array($basis->name, [basis::ATTENDANCE, basis::UPLOAD], true)) {
            return false;
        }
        return $basis->time < ($this->last->timecompleted + $this->last->timeexpires) / 2;
    }

    public static function end_day(int $time, int $dayslater = 0): int {
        $local = (new \DateTimeImmutable("@$time"))->setTimezone(clock::zone());
        return $local->modify("tomorrow +$dayslater days")->getTimestamp();
    }
}
