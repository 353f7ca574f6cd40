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
 * How far a learner's renewal of a course has come. No I/O.
 * Each comparison stores it with the leading record, so that the course's page need not read the learner's work.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewal_progress {
    /**
     * Creates the progress. Parts are named as in the class criterion.
     *
     * @param array $missing
     * @param array $tried
     * @param array $unscored
     * @param bool $haspractice
     * @param bool $hasoldwork
     * @param bool $lacksowntick
     * @param bool $needsonlylooks
     * @param bool $lacksassessment
     * @param bool $canundo
     */
    public function __construct(
        /** @var string[] The parts that the renewal still needs. */
        public readonly array $missing = [],
        /** @var string[] Those that the learner has tried. */
        public readonly array $tried = [],
        /** @var string[] Those whose latest work has no score yet. */
        public readonly array $unscored = [],
        /** @var bool Whether they passed something too early for a renewal. */
        public readonly bool $haspractice = false,
        /** @var bool Whether starting a renewal would archive anything. */
        public readonly bool $hasoldwork = false,
        /** @var bool Whether Moodle waits for them to mark the course as complete. */
        public readonly bool $lacksowntick = false,
        /** @var bool Whether the course needs nothing but opening its activities. */
        public readonly bool $needsonlylooks = false,
        /** @var bool Whether it asks for no pass, although the last training took one. */
        public readonly bool $lacksassessment = false,
        /** @var bool Whether they have started the renewal, and can still undo that. */
        public readonly bool $canundo = false
    ) {
    }

    /**
     * Returns what the last comparison stored.
     *
     * @param \stdClass $record
     * @return self
     */
    public static function read(\stdClass $record): self {
        return new self(...json_decode($record->progress ?? '[]', true));
    }

    /**
     * Notes the progress on a ledger's leading record, which the caller saves.
     *
     * @param ledger $ledger with its criteria
     * @param array $courses as courses::load() returns them
     * @param bool $canundo
     */
    public static function note(ledger $ledger, array $courses, bool $canundo): void {
        $leading = $ledger->get_leading();
        foreach ($ledger->records as $record) {
            $record->progress = null;
        }
        if ($leading) {
            $values = array_filter(['canundo' => $canundo] + get_object_vars(self::derive($ledger, $courses)));
            $leading->progress = $values ? json_encode($values, JSON_THROW_ON_ERROR) : null;
        }
    }

    /**
     * Derives the progress from the learner's results.
     *
     * @param ledger $ledger
     * @param array $courses
     * @return self
     */
    private static function derive(ledger $ledger, array $courses): self {
        $rule = new renewal_rule($ledger, $ledger->criteria);
        $missing = $rule->list_missing_parts();
        $hasnoperiod = fn($id) => empty($courses[$id]->period);
        $isowntick = fn($criterion) => $criterion->part === condition::SELF && !$criterion->ismet;
        return new self(
            missing: array_values($missing),
            tried: array_values($rule->list_tried_parts()),
            unscored: array_values(array_intersect($missing, $rule->list_unscored_parts())),
            haspractice: $rule->has_practice(),
            hasoldwork: $ledger->get_own() && ($rule->has_old_work() || array_filter($rule->list_old_modules(), $hasnoperiod)),
            lacksowntick: (bool) array_filter($ledger->criteria->list_single(), $isowntick),
            needsonlylooks: $ledger->criteria->needs_only_looks(),
            lacksassessment: $rule->lacks_assessment()
        );
    }
}
