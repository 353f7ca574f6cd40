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
 * Something that a learner did on a day.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class result {
    /** @var int When the work began. Opening an old attempt again changes its end, but not this. */
    public readonly int $timestarted;

    /**
     * Creates a result.
     *
     * @param int $time
     * @param string $basis
     * @param int $timestarted 0 if it is not recorded
     * @param float|null $score
     * @param bool $islook
     */
    public function __construct(
        /** @var int When it was done. */
        public readonly int $time,
        /** @var string One of the constants of the class basis. */
        public readonly string $basis,
        int $timestarted = 0,
        /** @var float|null Its share of the full marks, or null if it is unfinished, unmarked or failed outright. */
        public readonly ?float $score = 1.0,
        /** @var bool Whether the learner only opened an activity, which completes it. */
        public readonly bool $islook = false
    ) {
        $this->timestarted = min($timestarted ?: $time, $time);
    }

    /**
     * Returns the same result with another basis.
     *
     * @param string $basis
     * @return self
     */
    public function with_basis(string $basis): self {
        return new self($this->time, $basis, $this->timestarted, islook: $this->islook);
    }

    /**
     * Returns the latest assessment, or else the latest view, or else the latest of the results.
     *
     * @param self[] $results
     * @return self|null
     */
    public static function choose_best(array $results): ?self {
        $rank = fn($result) => [basis::is_assessed($result->basis), $result->basis === basis::VIEW, $result->time];
        usort($results, fn($first, $second) => $rank($second) <=> $rank($first));
        return $results[0] ?? null;
    }
}
