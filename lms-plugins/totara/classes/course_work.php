<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * What one user has done in one course, including what Totara has archived or ignored. It reads and writes nothing.
 */
final class course_work {
    /** These assess nothing, so someone who has completed the course before need not repeat them. */
    private const READING = [
        'book', 'certificate', 'choice', 'feedback', 'folder', 'imscp', 'label', 'page', 'resource', 'survey', 'url',
    ];

    /** @var basis|null the current completion */
    public $current = null;

    /** @var basis[] the completions in the course's history */
    public $archived = [];

    /** @var \stdClass[] see seminars::load_classes() */
    public $classes = [];

    /** @var \stdClass[] see seminars::load_criteria() */
    public $criteria = [];

    /**
     * Returns the last time that the user did the whole course, or null.
     *
     * @param int $since earlier work does not count
     * @param int $currentsince the same for the current completion
     */
    public function find_latest(int $since, int $currentsince): ?basis {
        $found = [$this->combine_with_classes($since)];
        foreach (array_filter(array_merge([$this->current], $this->archived)) as $completion) {
            $isnew = $completion->time >= ($completion === $this->current ? $currentsince : $since);
            if ($isnew && $completion->time <= time() && !$this->rests_on_absence($completion, $since)) {
                $found[] = $completion;
            }
        }
        return basis::require_some($found, 1);
    }

    /**
     * Returns whether the course is complete, or has a completion in its history, on the day of a time.
     */
    public function has_completion_on(int $time): bool {
        foreach (array_filter(array_merge([$this->current], $this->archived)) as $completion) {
            if ($completion->is_on_day_of($time)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns when a register last took back an attendance in this period, or 0.
     */
    public function find_revocation(int $since, int $until): int {
        return max(array_merge([0], array_column($this->list_classes($since, $until), 'timerevoked')));
    }

    private function list_classes(int $since, int $until = PHP_INT_MAX): array {
        return array_filter($this->classes, function (\stdClass $class) use ($since, $until) {
            return $class->time >= $since && $class->time <= $until;
        });
    }

    /**
     * Totara keeps a course complete when its register is corrected, and "any grade" is met by a no-show's zero.
     */
    private function rests_on_absence(basis $completion, int $since): bool {
        if (in_array($completion->name, [basis::UPLOAD, basis::PRIOR_LEARNING], true)) {
            return false;
        }
        $attended = $missed = [];
        foreach ($this->list_classes($since, $completion->time) as $class) {
            if ($class->isattended) {
                $attended[] = $class->criterionid;
            } else if ($class->time === $completion->time) {
                return true;
            } else if ($class->timerevoked >= $completion->time || $completion->name === basis::ATTENDANCE) {
                $missed[] = $class->criterionid;
            }
        }
        return (bool) array_diff($missed, $attended);
    }

    /**
     * Returns the basis on which the course's criteria are met again, if that takes a class that Totara ignores.
     */
    private function combine_with_classes(int $since): ?basis {
        $attended = [];
        $isignored = false;
        foreach ($this->list_classes($since) as $class) {
            if ($class->isattended) {
                $attended[$class->criterionid] = max($class->time, $attended[$class->criterionid] ?? 0);
                $isignored = $isignored || $class->archived || ($this->current && $this->current->time < $class->time);
            }
        }
        if (!$isignored || !$this->criteria) {
            return null;
        }
        $bytype = $parts = [];
        foreach ($this->criteria as $criterion) {
            $bytype[$criterion->criteriatype][] = $this->examine($criterion, $attended[$criterion->id] ?? 0, $since);
        }
        $methods = array_column($this->criteria, 'method', 'criteriatype');
        foreach ($bytype as $type => $bases) {
            $parts[] = course_results::aggregate($bases, $methods[$type]);
        }
        $basis = course_results::aggregate($parts, $this->criteria[0]->overallmethod);
        return $basis && $basis->time ? new basis(basis::ATTENDANCE, $basis->time) : null;
    }

    private function examine(\stdClass $criterion, int $timeattended, int $since): ?basis {
        if (in_array($criterion->module, self::READING, true) && ($this->current || $this->archived)) {
            return new basis(basis::UNKNOWN);
        }
        $time = $criterion->module === 'facetoface' ? $timeattended : $criterion->time;
        return $time >= $since ? new basis(basis::ATTEMPT, $time) : null;
    }
}
