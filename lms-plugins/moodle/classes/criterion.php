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
     */
    public function __construct(
        /** @var result[] What the learner did, in any year. */
        public readonly array $results = [],
        /** @var bool Whether Moodle counts it as met. */
        public readonly bool $ismet = false,
        /** @var bool Whether it assesses nothing, so that a renewal does not need it again. */
        public readonly bool $isoptional = false,
        /** @var string Its activity or grade item, as the class work names it. */
        public readonly string $part = '',
        /** @var self[] The criteria in a group. */
        private readonly array $members = [],
        /** @var bool Whether a group needs all of them, or any one. */
        private readonly bool $needsall = true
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
        return new self(ismet: $ismet, isoptional: !$required, members: $members, needsall: $needsall);
    }

    /**
     * Returns when and how the criterion is met by the results that count, if it is.
     *
     * @param callable $counts is given a result
     * @return result|null
     */
    public function find_result(callable $counts): ?result {
        if (!$this->members) {
            $counted = array_filter($this->results, fn($result) => !basis::is_absent($result->basis) && $counts($result));
            return result::choose_best($counted);
        }
        $found = array_map(fn($member) => $member->find_result($counts), $this->members);
        if (!$this->needsall) {
            return result::choose_best(array_filter($found));
        }
        $required = array_intersect_key($found, array_filter($this->members, fn($member) => !$member->isoptional));
        if (in_array(null, $required, true)) {
            return null;
        }
        $results = $required ?: array_filter($found);
        if (in_array(basis::UNKNOWN, array_column($results, 'basis'), true)) {
            return new result(max(array_column($results, 'time')), basis::UNKNOWN);
        }
        return result::choose_best($results);
    }

    /**
     * Returns the criteria in it that are not groups.
     *
     * @return self[]
     */
    public function list_single(): array {
        if (!$this->members) {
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
}
