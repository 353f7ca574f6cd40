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
 * Brings a ledger's records in line with what Moodle's own tables hold. No I/O.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class ledger_observer {
    /** @var renewal_rule Decides what is training. */
    private renewal_rule $rule;

    /**
     * Creates an observer.
     *
     * @param ledger $ledger
     * @param \stdClass|null $completion
     * @param array $archived
     */
    public function __construct(
        /** @var ledger The ledger, with its criteria. */
        private readonly ledger $ledger,
        /** @var \stdClass|null The row of course_completions with earned, or only hascriteria if it has gone. */
        private readonly ?\stdClass $completion,
        /** @var int[] The times of the completions that local_recompletion has archived. */
        private readonly array $archived
    ) {
        $this->rule = new renewal_rule($ledger, $ledger->criteria);
    }

    /**
     * Updates the ledger.
     *
     * @return bool whether a person seems to have removed a completion
     */
    public function observe(): bool {
        $ledger = $this->ledger;
        $ledger->iscompared = true;
        $ledger->timeshown = max(0, (int) ($this->completion->timecompleted ?? 0));
        foreach ($ledger->get_present() as $record) {
            if ($record->basis === basis::UNCHECKED) {
                $record->basis = $this->rule->find_basis($record);
            }
        }
        $hadown = (bool) $ledger->get_own();
        $old = $ledger->get_current();
        if ($old && clock::day($old->timecompleted) !== clock::day($ledger->timeshown)) {
            $this->explain_change($old);
        }
        $isremoval = $old?->state === ledger::REMOVED && !$ledger->timeshown;
        $this->add_archived($hadown);
        $this->add_shown($hadown);
        $this->mark_shown();
        $this->update_expiries();
        $this->check_own();
        $isrenewed = $this->add_renewal();
        if (!$isrenewed && $old?->state === ledger::RESET && $this->is_recalculation($old)) {
            $old->state = ledger::HISTORY;
        }
        $this->note_uncounted();
        $ledger->needsrepair = !$ledger->get_current() && ($ledger->timeshown || $ledger->choose_current());
        return $isremoval;
    }

    /**
     * Returns whether Moodle itself has completed the course in place of a record, without a known reset.
     *
     * @param \stdClass $old
     * @return bool
     */
    private function is_recalculation(\stdClass $old): bool {
        return $this->ledger->timeshown && $this->completion->earned && !$this->is_archived($old);
    }

    /**
     * Returns whether local_recompletion has archived a record.
     *
     * @param \stdClass $record
     * @return bool
     */
    private function is_archived(\stdClass $record): bool {
        return in_array(clock::day($record->timecompleted), array_map(clock::day(...), $this->archived));
    }

    /**
     * Decides what has become of the record that the course no longer shows.
     *
     * @param \stdClass $old
     */
    private function explain_change(\stdClass $old): void {
        $time = $this->ledger->timeshown;
        $isarchived = $this->is_archived($old);
        $isundo = clock::day($time) === clock::day($old->timereplaced);
        $isretaken = $time > $old->timecompleted && $this->completion->earned && !$isundo;
        // Every tool that resets a course deletes the criteria that were met, or Moodle would complete it again.
        $haslostcriteria = $old->earned && empty($this->completion->hascriteria);
        if ($time && !$isarchived && !$isretaken && $this->completion->id == $old->completionid) {
            $this->ledger->move($old, $time);
        } else if ($this->is_recalculation($old) && !$isretaken) {
            $old->state = ledger::HISTORY;
        } else if ($time || $isarchived || $haslostcriteria || $this->ledger->get_rules()->is_due($old)) {
            $old->state = ledger::RESET;
        } else {
            $this->ledger->remove($old, ledger::REMOVED);
        }
    }

    /**
     * Adds what local_recompletion has archived. A renewal that the ledger has not seen may have been a recalculation.
     *
     * @param bool $hadown whether the ledger had training of the learner's own
     */
    private function add_archived(bool $hadown): void {
        $rules = $this->ledger->get_rules();
        foreach ($this->archived as $time) {
            if (!isset($this->ledger->records[clock::day($time)])) {
                $record = $this->ledger->add($this->ledger->create_record($time, $rules->guess_origin($time)));
                $record->state = ledger::RESET;
                $record->basis = $hadown && !$rules->is_before_installation($time) ? basis::UNKNOWN : '';
            }
        }
    }

    /**
     * Adds the completion that the course shows, if someone entered it or it is the first. Any other needs evidence.
     *
     * @param bool $hadown whether the ledger had training of the learner's own
     */
    private function add_shown(bool $hadown): void {
        $ledger = $this->ledger;
        $former = $ledger->records[clock::day($ledger->timeshown)] ?? null;
        if (!$ledger->timeshown || ledger::is_present($former) || $former?->basis === basis::REVOKED) {
            return;
        }
        if ($former && $former->timedecided >= $former->timecompleted && $this->completion->earned) {
            return; // It was removed without a reset, and Moodle has counted its work again.
        }
        $ishistory = $ledger->get_rules()->is_before_installation($ledger->timeshown);
        $isfirst = !$ledger->get_present() && ($former || !$ledger->has_own_record());
        $result = null;
        if (!$this->completion->earned) {
            $result = new result($ledger->timeshown, $ishistory ? '' : basis::SIGN_OFF);
        } else if ($isfirst || ($ishistory && !$hadown)) {
            $result = $this->rule->describe_first($ledger->timeshown);
        }
        if (!$result) {
            return;
        }
        // A person may be undoing a removal.
        $origin = $former?->state === ledger::REMOVED ? $former->origin : $ledger->get_rules()->guess_origin($ledger->timeshown);
        $record = $ledger->add($ledger->create_record($result->time, $origin, $former->timelimit ?? 0));
        $record->basis = $origin === 'bridge' ? '' : $result->basis;
        $record->earned = $this->completion->earned;
    }

    /**
     * Marks the record of the day that the course shows as current, if there is one.
     */
    private function mark_shown(): void {
        $record = $this->ledger->records[clock::day($this->ledger->timeshown)] ?? null;
        if (ledger::is_present($record)) {
            $record->state = ledger::CURRENT;
            $record->timecompleted = $this->ledger->timeshown;
            $record->completionid = $this->completion->id;
            // A renewal is earned although Moodle has no criterion of that time.
            $record->earned = max($record->earned, $this->completion->earned);
        }
    }

    /**
     * Applies the course's period. Older records keep their expiry, or a new period would correct them all in ESR.
     */
    private function update_expiries(): void {
        if ($newest = $this->ledger->get_newest()) {
            $this->ledger->update_expiry($newest);
            $this->ledger->update_expiry($this->ledger->get_leading());
        }
    }

    /**
     * Removes the learner's last training if its register was corrected. One that is due and gone counts as reset.
     */
    private function check_own(): void {
        $own = $this->ledger->get_own();
        if ($own && $this->rule->is_revoked($own)) {
            $own->basis = basis::REVOKED;
            $this->ledger->remove($own, ledger::REMOVED);
        } else if ($own && !$this->ledger->timeshown && !$this->ledger->choose_valid()) {
            $own->state = ledger::RESET;
        }
    }

    /**
     * Adds the renewal that the learner's results show, and returns whether there is one.
     *
     * @return bool
     */
    private function add_renewal(): bool {
        $ledger = $this->ledger;
        $hashistory = $ledger->timeshown || $ledger->get_present() || $ledger->has_own_record();
        $renewal = $hashistory ? $this->rule->find_renewal() : null;
        if (!$renewal) {
            return false;
        }
        $record = $ledger->get_present()[clock::day($renewal->time)] ?? $ledger->add($ledger->create_record($renewal->time, 'lms'));
        $record->basis = $renewal->basis;
        $record->earned = 1;
        $this->mark_shown();
        return true;
    }

    /**
     * Notes work that may have been a renewal. The record keeps that, because a reset takes the work away.
     */
    private function note_uncounted(): void {
        $own = $this->ledger->get_own();
        $work = $own ? $this->rule->find_uncounted() : null;
        if ($work && clock::day($work->time) > clock::day($own->timeuncounted)) {
            $own->timeuncounted = $work->time;
            $own->uncountedbasis = $work->basis;
        }
    }
}
