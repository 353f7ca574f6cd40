<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Decides which certifications one user's courses may give them without an assignment. It reads and writes nothing.
 *
 * Versions of a subject often share a course, such as a yearly one for nurses and a two-yearly one for clerks. A pass
 * therefore counts once for each subject: where the user is assigned, or else for the version that expires first.
 */
final class unassigned_rule {
    /** @var \stdClass[] the trust's list */
    private $mappings;

    /** @var \stdClass[] see the constructor */
    private $works;

    /** @var int[] the time up to which the user's work is accounted for, by program id */
    private $counted = [];

    /**
     * @param \stdClass[] $mappings the trust's list
     * @param \stdClass[] $works for each certification in which the user has worked: programid, activeperiod, isassigned,
     *     timeworked, and timecertified (the end of the day of its last completion, or 0)
     */
    public function __construct(array $mappings, array $works) {
        $this->mappings = $mappings;
        $this->works = $works;
        foreach ($works as $work) {
            $this->counted[$work->programid] = max($work->timecertified, $work->isassigned ? $work->timeworked : 0);
        }
    }

    /**
     * Returns the work in certifications that are not assigned and go to ESR, in the order in which to count it.
     *
     * @return \stdClass[]
     */
    public function list_candidates(): array {
        $candidates = array_filter($this->works, function (\stdClass $work) {
            return !$work->isassigned && $this->list_subjects($work) && $this->is_open($work);
        });
        usort($candidates, function (\stdClass $first, \stdClass $second) {
            return $this->rank($first) <=> $this->rank($second);
        });
        return $candidates;
    }

    /**
     * Returns whether no other certification accounts for this work in all of its subjects.
     */
    public function is_open(\stdClass $work): bool {
        $subjects = $this->list_subjects($work);
        foreach ($this->works as $other) {
            if ($other !== $work && $this->counted[$other->programid] >= $work->timeworked) {
                $subjects = array_diff($subjects, $this->list_subjects($other));
            }
        }
        return (bool) $subjects;
    }

    /**
     * Notes that this work has certified the user.
     */
    public function count(\stdClass $work): void {
        $this->counted[$work->programid] = $work->timeworked;
    }

    /**
     * One in use comes before one that was replaced, and a combined one before its parts. Of equals, the newer is first.
     */
    private function rank(\stdClass $work): array {
        $isretired = (bool) array_filter(array_column($this->select($work), 'state'));
        $expires = strtotime("+$work->activeperiod", $work->timeworked);
        return [$isretired, -count($this->list_subjects($work)), $expires, -$work->programid];
    }

    private function list_subjects(\stdClass $work): array {
        return array_unique(array_filter(array_column($this->select($work), 'subject')));
    }

    /**
     * Returns the mappings that would send the work to ESR.
     */
    private function select(\stdClass $work): array {
        $day = clock::day($work->timeworked);
        return array_filter($this->mappings, function (\stdClass $mapping) use ($work, $day) {
            $coversday = $mapping->starts <= $day && $day <= ($mapping->until ?: $day);
            return $mapping->id == $work->programid && $mapping->direction !== 'to-lms' && $coversday;
        });
    }
}
