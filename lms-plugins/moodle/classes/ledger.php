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
 * The days on which one user completed one course: who wrote each, when it expires, and which were changed.
 *
 * Moodle itself keeps only one completion for each user and course, without an expiry. A record's expiry is the first
 * second of its last valid day.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class ledger {
    /** @var string The table of records. */
    public const TABLE = 'local_esrbridge_record';

    /** @var string The course shows this completion. */
    public const CURRENT = 'current';

    /** @var string The course does not show it, but may if it becomes the newest. */
    public const HISTORY = 'history';

    /** @var string The course has been reset since. The training took place, and is not shown again. */
    public const RESET = 'reset';

    /** @var string A person deleted or re-dated it. */
    public const REMOVED = 'removed';

    /** @var string The bridge withdrew it. */
    public const WITHDRAWN = 'withdrawn';

    /** @var \stdClass[] The records by day, in any state. */
    public array $records = [];

    /** @var int The time of completion that the course shows, or 0. */
    public int $timeshown = 0;

    /** @var bool Whether the comparison found the course complete on a day that is no training, or wrongly incomplete. */
    public bool $needsrepair = false;

    /** @var bool Whether it has been compared with Moodle's tables, rather than only loaded. */
    public bool $iscompared = false;

    /** @var criterion The course's criteria with the user's results, as the comparison read them. */
    public criterion $criteria;

    /** @var array[] The records as they are stored, by day. */
    private array $stored = [];

    /**
     * Creates a ledger from its stored records.
     *
     * @param int $userid
     * @param \stdClass $course as courses::load() returns it
     * @param array $rows
     * @param ledger_rules|null $rules
     */
    public function __construct(
        /** @var int The user's id. */
        public readonly int $userid,
        /** @var \stdClass The course. */
        public readonly \stdClass $course,
        array $rows = [],
        /** @var ledger_rules|null Rules to follow instead of the site's. */
        private readonly ?ledger_rules $rules = null
    ) {
        $this->criteria = new criterion();
        foreach ($rows as $row) {
            $this->records[clock::day($row->timecompleted)] = clone $row;
            $this->stored[clock::day($row->timecompleted)] = (array) $row;
        }
    }

    /**
     * Returns whether a record stands for training that took place.
     *
     * @param \stdClass|null $record
     * @return bool
     */
    public static function is_present(?\stdClass $record): bool {
        return $record && $record->state !== self::REMOVED && $record->state !== self::WITHDRAWN;
    }

    /**
     * Returns the rules with the site's settings and the current time. Do not keep them: a task can run past midnight.
     *
     * @param int|null $now another time
     * @param int|null $renewaldays another setting
     * @return ledger_rules
     */
    public static function get_site_rules(?int $now = null, ?int $renewaldays = null): ledger_rules {
        $installed = (int) get_config('local_esrbridge', 'timeinstalled');
        return new ledger_rules($now ?? time(), $renewaldays ?? courses::get_renewal_days(), $installed);
    }

    /**
     * Returns a ledger as the last comparison stored it, without its criteria.
     *
     * @param int $userid
     * @param int $courseid
     * @return self
     */
    public static function load(int $userid, int $courseid): self {
        global $DB;
        $rows = $DB->get_records(self::TABLE, ['userid' => $userid, 'courseid' => $courseid]);
        return new self($userid, (object) ['id' => $courseid], $rows);
    }

    /**
     * Returns the rules that this ledger follows.
     *
     * @return ledger_rules
     */
    public function get_rules(): ledger_rules {
        return $this->rules ?? self::get_site_rules();
    }

    /**
     * Returns the records of training that took place, newest first, by day.
     *
     * @return array
     */
    public function get_present(): array {
        $present = array_filter($this->records, self::is_present(...));
        krsort($present);
        return $present;
    }

    /**
     * Returns the newest record of training that took place.
     *
     * @return \stdClass|null
     */
    public function get_newest(): ?\stdClass {
        return current($this->get_present()) ?: null;
    }

    /**
     * Returns the record that the course shows.
     *
     * @return \stdClass|null
     */
    public function get_current(): ?\stdClass {
        return current(array_filter($this->records, fn($record) => $record->state === self::CURRENT)) ?: null;
    }

    /**
     * Returns the learner's own newest record, which is any that the bridge did not copy from ESR.
     *
     * @return \stdClass|null
     */
    public function get_own(): ?\stdClass {
        return current(array_filter($this->get_present(), fn($record) => $record->origin !== 'bridge')) ?: null;
    }

    /**
     * Returns whether the learner has ever had a record of their own, even one that was removed.
     *
     * @return bool
     */
    public function has_own_record(): bool {
        return (bool) array_filter($this->records, fn($record) => $record->origin !== 'bridge');
    }

    /**
     * Returns whether the learner has a record of their own that has not been reset.
     *
     * @return bool
     */
    public function has_own_work(): bool {
        return ($this->get_own()->state ?? self::RESET) !== self::RESET;
    }

    /**
     * Returns the record that says how long the user is trained: the newest, unless it is a copy that their own outlasts.
     *
     * @return \stdClass|null
     */
    public function get_leading(): ?\stdClass {
        [$newest, $own] = [$this->get_newest(), $this->get_own()];
        if ($newest?->state === self::RESET && $current = $this->get_current()) {
            return $current;
        }
        if (!$own || !$newest->timeexpires) {
            return $newest;
        }
        $outlasts = $own->timeexpires
            ? $own->timeexpires > $newest->timeexpires
            : $own->state !== self::RESET && $this->get_rules()->is_due($newest);
        return $outlasts ? $own : $newest;
    }

    /**
     * Returns the record that keeps the course complete, unless it is time to take it again.
     *
     * @return \stdClass|null
     */
    public function choose_valid(): ?\stdClass {
        $leading = $this->get_leading();
        return $leading && $leading->state !== self::RESET && !$this->get_rules()->is_due($leading) ? $leading : null;
    }

    /**
     * Returns the learner's own record that is due, and whose work is still in the course. Only a reset takes it away.
     *
     * A copy has no work behind it, so it never calls for a reset.
     *
     * @return \stdClass|null
     */
    public function get_due(): ?\stdClass {
        $own = array_filter([$this->get_own(), $this->get_current()], fn($record) => $record && $record->origin !== 'bridge');
        $due = current(array_filter($own, fn($record) => $record->state !== self::RESET && $this->get_rules()->is_due($record)));
        return $due && $this->timeshown && !$this->choose_valid() ? $due : null;
    }

    /**
     * Returns the work that may have been a renewal, until there is newer training or a teacher has decided on it.
     *
     * @return result|null
     */
    public function get_uncounted(): ?result {
        $own = $this->get_own();
        if (!$own?->timeuncounted) {
            return null;
        }
        $timesettled = max($own->timedecided, $this->get_newest()->timecompleted);
        $isopen = clock::day($own->timeuncounted) > clock::day($timesettled);
        return $isopen ? new result($own->timeuncounted, $own->uncountedbasis) : null;
    }

    /**
     * Returns the time before which the learner's work has been judged, so that only a teacher can still count it, or 0.
     *
     * @return int
     */
    public function get_judged_time(): int {
        return (int) max([0, ...array_column($this->records, 'timejudged')]);
    }

    /**
     * Returns the record that the course should show.
     *
     * @return \stdClass|null
     */
    public function choose_current(): ?\stdClass {
        return $this->choose_valid() ?? $this->get_due();
    }

    /**
     * Returns a record that is not in the ledger yet.
     *
     * @param int $time
     * @param string $origin bridge, lms, or empty if unknown
     * @param int $timelimit the expiry that ESR gave, or 0
     * @return \stdClass
     */
    public function create_record(int $time, string $origin, int $timelimit = 0): \stdClass {
        $record = (object) [
            'userid' => $this->userid, 'courseid' => $this->course->id, 'state' => self::HISTORY, 'origin' => $origin,
            'timecompleted' => $time, 'timelimit' => $timelimit, 'timereplaced' => 0, 'completionid' => 0, 'earned' => 0,
            'noticedms' => clock::milliseconds(), 'basis' => '',
            'timecleared' => 0, 'timeuncounted' => 0, 'uncountedbasis' => '', 'timedecided' => 0,
            'progress' => null, 'timejudged' => $this->get_judged_time(), 'keepscertificate' => 0,
        ];
        $this->update_expiry($record);
        return $record;
    }

    /**
     * Adds a record, in place of any that its day has.
     *
     * @param \stdClass $record
     * @return \stdClass
     */
    public function add(\stdClass $record): \stdClass {
        $day = clock::day($record->timecompleted);
        foreach ($this->records as $other) {
            if (clock::day($other->timereplaced) === $day) {
                $other->timereplaced = 0; // The edit has been undone.
            }
        }
        return $this->records[$day] = $record;
    }

    /**
     * Marks a record as removed or withdrawn.
     *
     * @param \stdClass $record
     * @param string $state
     */
    public function remove(\stdClass $record, string $state): void {
        $record->state = $state;
        $record->noticedms = clock::milliseconds();
    }

    /**
     * Moves a record to another day, and returns the record of that day.
     *
     * @param \stdClass $record
     * @param int $time
     * @return \stdClass
     */
    public function move(\stdClass $record, int $time): \stdClass {
        $this->remove($record, self::REMOVED);
        $moved = $this->records[clock::day($time)] ?? null;
        if (!self::is_present($moved)) {
            $moved = $this->add($this->create_record($time, $record->origin, $record->timelimit));
            $moved->timereplaced = $record->timecompleted;
            $moved->timecleared = $record->timecleared > $time ? $record->timecleared : 0;
            $moved->basis = $record->basis === basis::UNKNOWN ? basis::SIGN_OFF : $record->basis;
        }
        return $moved;
    }

    /**
     * Sets a record's expiry: the earlier of ESR's and the end of the course's period.
     *
     * A record that was reset only because its expiry was wrong can be shown again.
     *
     * @param \stdClass $record
     */
    public function update_expiry(\stdClass $record): void {
        $rules = $this->get_rules();
        $wasdue = !empty($record->timeexpires) && $rules->is_due($record);
        $periodend = $this->course->period ? clock::add($record->timecompleted, $this->course->period) : 0;
        $record->timeexpires = min(array_filter([(int) $record->timelimit, $periodend]) ?: [0]);
        $isextended = $wasdue && !$rules->is_due($record) && ($record->timeexpires || $record->origin === 'bridge');
        if ($isextended && $record->state === self::RESET) {
            $record->state = self::HISTORY;
        }
    }

    /**
     * Stores the records that have changed.
     */
    public function save(): void {
        global $DB;
        foreach ($this->records as $day => $record) {
            if (!isset($this->stored[$day])) {
                $record->id = $DB->insert_record(self::TABLE, $record);
            } else if ((array) $record != $this->stored[$day]) {
                $record->id = $this->stored[$day]['id'];
                $DB->update_record(self::TABLE, $record);
            }
            $this->stored[$day] = (array) $record;
        }
    }
}
