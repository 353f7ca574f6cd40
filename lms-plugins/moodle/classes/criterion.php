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
 * A condition of a course's completion with one learner's results, or a group of conditions. No I/O.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class criterion {
    /**
     * Creates a criterion.
     *
     * @param result[] $results
     * @param bool $ismet
     * @param bool $isoptional
     * @param string $part
     * @param self[] $members
     * @param bool $needsall
     * @param result[] $doubts
     * @param bool $isneutral
     * @param result[] $attempts
     * @param bool $isoverridden
     * @param bool $needsonlylook
     */
    public function __construct(
        /** @var result[] What the learner did, in any year. */
        public readonly array $results = [],
        /** @var bool Whether Moodle counts it as met. */
        public readonly bool $ismet = false,
        /** @var bool Whether it assesses nothing, so that a renewal does not need it again. */
        public readonly bool $isoptional = false,
        /** @var string Its activity or grade item, as the class work names it, or its module or tick. */
        public readonly string $part = '',
        /** @var self[] The criteria in a group, or those of a module. */
        private readonly array $members = [],
        /** @var bool Whether a group needs all of them, or any one. */
        private readonly bool $needsall = true,
        /** @var result[] What may have been a result. */
        public readonly array $doubts = [],
        /** @var bool Whether it is no work at all, like a date or a certificate. */
        public readonly bool $isneutral = false,
        /** @var result[] All of the learner's attempts and answers, whether or not Moodle counts them. */
        public readonly array $attempts = [],
        /** @var bool Whether it is needed only because a teacher did for the learner what they can do themselves. */
        public readonly bool $isoverridden = false,
        /** @var bool Whether opening its activity is all that it needs. */
        private readonly bool $needsonlylook = false
    ) {
    }

    /**
     * Returns a group of criteria.
     *
     * @param self[] $members
     * @param bool $needsall
     * @return self
     */
    public static function create_group(array $members, bool $needsall): self {
        $met = array_filter($members, fn($member) => $member->ismet);
        $ismet = $met && (!$needsall || count($met) === count($members));
        $required = array_filter($members, fn($member) => !$member->isoptional);
        $work = array_filter($members, fn($member) => !$member->isneutral);
        $assessments = array_filter($members, fn($member) => $member->is_assessment());
        return new self(
            ismet: $ismet,
            isoptional: !$required,
            members: $members,
            needsall: $needsall,
            isneutral: !$work,
            isoverridden: $required && !$assessments
        );
    }

    /**
     * Returns the criterion of another course, which a renewal always needs.
     *
     * @param string $part
     * @param result[] $records the training that the module's own ledger holds
     * @param self $criteria the module's criteria
     * @return self
     */
    public static function create_module(string $part, array $records, self $criteria): self {
        return new self($records, ismet: true, part: $part, members: [$criteria], needsall: false);
    }

    /**
     * Returns whether it needs more of the learner than a view, a tick or an answer.
     *
     * @return bool
     */
    public function is_assessment(): bool {
        return !$this->isoptional && !$this->isoverridden;
    }

    /**
     * Returns whether all the work in it is opening activities. A module's own record is more than that.
     *
     * @return bool
     */
    public function needs_only_looks(): bool {
        if (!$this->members) {
            return $this->needsonlylook;
        }
        $others = array_filter($this->list_work(), fn($member) => !$member->needs_only_looks());
        return $this->list_work() && !$others && !$this->results;
    }

    /**
     * Returns when and how the criterion is met by the results that count, if it is.
     *
     * @param callable $counts is given a result
     * @return result|null
     */
    public function find_result(callable $counts): ?result {
        $find = fn($member) => $member->find_result($counts);
        if (!$this->members || !$this->needsall) {
            $counted = array_filter($this->results, fn($result) => !basis::is_absent($result->basis) && $counts($result));
            return result::choose_best([...$counted, ...array_filter(array_map($find, $this->members))]);
        }
        $results = array_map($find, $this->list_needed());
        if (in_array(null, $results, true)) {
            return null;
        }
        if (in_array(basis::UNKNOWN, array_column($results, 'basis'), true)) {
            return new result(max(array_column($results, 'time')), basis::UNKNOWN);
        }
        return result::choose_best($results);
    }

    /**
     * Returns the parts that still need a result that counts. Of alternatives, it takes the one that needs the fewest.
     *
     * @param callable $counts
     * @return string[]
     */
    public function list_missing(callable $counts): array {
        if ($this->find_result($counts)) {
            return [];
        }
        if (!$this->is_group()) {
            return [$this->part];
        }
        // Once the learner has done what a teacher did for them, nothing is an assessment, so everything is needed.
        $needed = $this->isoverridden ? $this->list_work() : $this->list_needed();
        if (!$this->needsall) {
            // An early look does not count by itself, so it is the last choice.
            usort($needed, fn($first, $second) => $first->needs_only_looks() <=> $second->needs_only_looks());
        }
        $missing = array_map(fn($member) => $member->list_missing($counts), $needed);
        usort($missing, fn($first, $second) => $this->needsall ? 0 : count($first) <=> count($second));
        return $this->needsall ? array_unique(array_merge(...$missing)) : $missing[0] ?? [];
    }

    /**
     * Returns the same criterion with the doubts that meet a condition as results.
     *
     * @param callable $isincluded is given a doubt
     * @return self
     */
    public function with_doubts(callable $isincluded): self {
        $results = [...$this->results, ...array_filter($this->doubts, $isincluded)];
        $members = array_map(fn($member) => $member->with_doubts($isincluded), $this->members);
        return $this->replace($results, [], $members);
    }

    /**
     * Returns the same criterion with other results and doubts.
     *
     * @param callable $convert is given a result and its criterion, and returns a result or null
     * @return self
     */
    public function map_results(callable $convert): self {
        $map = fn($results) => array_filter(array_map(fn($result) => $convert($result, $this), $results));
        $members = array_map(fn($member) => $member->map_results($convert), $this->members);
        return $this->replace($map($this->results), $map($this->doubts), $members);
    }

    /**
     * Returns the criteria in it that are not groups. A module is one.
     *
     * @return self[]
     */
    public function list_single(): array {
        if (!$this->is_group()) {
            return [$this];
        }
        return array_merge(...array_map(fn($member) => $member->list_single(), $this->members));
    }

    /**
     * Returns whether any result in it meets a condition.
     *
     * @param callable $condition
     * @return bool
     */
    public function has_result(callable $condition): bool {
        $results = array_merge(...array_column($this->list_single(), 'results'));
        return (bool) array_filter($results, $condition);
    }

    /**
     * Returns whether any result meets a condition, in it or in the courses that it needs.
     *
     * @param callable $condition
     * @return bool
     */
    public function has_nested_result(callable $condition): bool {
        return array_filter($this->results, $condition)
            || array_filter($this->members, fn($member) => $member->has_nested_result($condition));
    }

    /**
     * Returns the time of its last result or doubt, or 0.
     *
     * @return int
     */
    public function find_last_time(): int {
        $nested = array_map(fn($member) => $member->find_last_time(), $this->members);
        return max([0, ...array_column($this->results, 'time'), ...array_column($this->doubts, 'time'), ...$nested]);
    }

    /**
     * Returns whether it only groups other criteria.
     *
     * @return bool
     */
    private function is_group(): bool {
        return $this->members && $this->part === '';
    }

    /**
     * Returns the members that a renewal needs again: the assessments, or everything if there are none.
     *
     * @return self[]
     */
    private function list_needed(): array {
        $required = array_filter($this->members, fn($member) => !$member->isoptional);
        return array_values($required) ?: $this->list_work();
    }

    /**
     * Returns the members in which the learner has something to do.
     *
     * @return self[]
     */
    private function list_work(): array {
        return array_values(array_filter($this->members, fn($member) => !$member->isneutral));
    }

    /**
     * Returns the same criterion with other content.
     *
     * @param result[] $results
     * @param result[] $doubts
     * @param self[] $members
     * @return self
     */
    private function replace(array $results, array $doubts, array $members): self {
        return new self(...['results' => $results, 'doubts' => $doubts, 'members' => $members] + get_object_vars($this));
    }
}
