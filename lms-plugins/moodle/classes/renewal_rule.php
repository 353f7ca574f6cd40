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
 * Derives training, its day and its basis from what a learner did since their last training. No I/O.
 *
 * Moodle's own date of completion is no evidence, because a recalculation sets it too.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewal_rule {
    /** @var string A session within this time of the last training is another part of it, or has a corrected date. */
    private const SAME_CLASS_PERIOD = '14 day';

    /**
     * Creates the rule for one learner and course.
     *
     * @param ledger $ledger
     * @param criterion $criteria
     */
    public function __construct(
        /** @var ledger The training so far. */
        private readonly ledger $ledger,
        /** @var criterion The course's criteria with the learner's results. */
        private readonly criterion $criteria
    ) {
    }

    /**
     * Returns the training that is newer than any in the ledger, if there is any.
     *
     * @return result|null
     */
    public function find_renewal(): ?result {
        $found = $this->is_idle() ? null : $this->derive_renewal();
        $isshown = $this->ledger->timeshown && !$this->ledger->get_current();
        return $found && !$isshown && $this->was_judged($found) ? null : $found;
    }

    /**
     * Returns later work that renews nothing although it may have been training, if there is any.
     *
     * @return result|null
     */
    public function find_uncounted(): ?result {
        if ($this->is_idle()) {
            return null;
        }
        $rules = $this->ledger->get_rules();
        $newest = $this->ledger->get_newest();
        // Years of old comments are no doubtful work.
        $isopen = fn($doubt) => !$rules->is_before_installation($doubt->time) && $doubt->time >= $this->ledger->get_judged_time();
        $criteria = $this->criteria->with_doubts($isopen);
        $found = (new self($this->ledger, $criteria))->derive_renewal();
        $isusable = $found && $found->basis !== basis::UNKNOWN && self::is_later_day($found->time, $newest);
        if (!$isusable || $rules->has_expired($this->ledger->create_record($found->time, 'lms'))) {
            return null;
        }
        // The last of the work may be certain. The basis names what is not.
        $isnewassessment = fn($result) => basis::is_assessed($result->basis) && $this->is_new($result, $newest);
        $isuncertain = fn($criterion) => !$criterion->find_result($isnewassessment);
        $uncertain = array_filter($this->criteria->list_single(), $isuncertain);
        $doubts = array_merge(...array_column($uncertain, 'doubts'));
        $doubt = result::choose_best(array_filter($doubts, $isnewassessment));
        return $found->with_basis(($doubt ?? $found)->basis);
    }

    /**
     * Returns from when work renews the learner's own training, or 0 for never: half its validity, or any earlier reset.
     *
     * @return int
     */
    public function get_opening_time(): int {
        $own = $this->ledger->get_own();
        return $own ? $this->get_opening($own, $this->ledger->get_leading()) : 0;
    }

    /**
     * Returns whether it is time to take the course again, or late enough to renew early.
     *
     * @return bool
     */
    public function is_open(): bool {
        $opening = $this->get_opening_time();
        return !$this->ledger->choose_valid() || ($opening && $opening <= time());
    }

    /**
     * Returns the parts that the learner must still do for a renewal.
     *
     * @return string[]
     */
    public function list_missing_parts(): array {
        $own = $this->ledger->get_own();
        $counts = fn($result) => $this->is_new($result, $own);
        if ($own && $this->get_opening_time()) {
            $counts = $this->create_early_filter($own, $this->ledger->get_leading());
        }
        $unmet = $this->ledger->has_own_work() ? [] : $this->list_unmet_optional();
        $parts = $this->criteria->list_missing($counts);
        return array_filter(array_unique([...$parts, ...array_column($unmet, 'part')]));
    }

    /**
     * Returns the parts that the learner has tried for a renewal, and has not passed yet.
     *
     * @return string[]
     */
    public function list_tried_parts(): array {
        $opening = $this->get_opening_time();
        $isnew = fn($attempt) => $attempt->time >= $opening
            && self::is_later_day($attempt->time, $this->ledger->get_newest())
            && !$this->was_used($attempt);
        $tried = array_filter($this->criteria->list_single(), fn($criterion) => array_filter($criterion->attempts, $isnew));
        return array_intersect($this->list_missing_parts(), array_column($tried, 'part'));
    }

    /**
     * Returns whether the learner has passed something since their last training, but too early for a renewal.
     *
     * @return bool
     */
    public function has_practice(): bool {
        $opening = $this->get_opening_time();
        return $this->criteria->has_result(
            fn($result) => basis::is_assessed($result->basis)
                && self::is_practice($result, $opening)
                && $this->is_new($result, $this->ledger->get_newest())
        );
    }

    /**
     * Returns whether the course asks for no pass, although the learner's last training took one.
     *
     * @return bool
     */
    public function lacks_assessment(): bool {
        $own = $this->ledger->get_own();
        return $own && $this->criteria->isoptional && $this->took_pass($own);
    }

    /**
     * Returns whether the course still holds work that is too old for a renewal. A class is not archived.
     *
     * @return bool
     */
    public function has_old_work(): bool {
        $isold = fn($result) => $this->is_old($result)
            && $result->basis !== basis::ATTENDANCE
            && !basis::is_absent($result->basis);
        $isown = fn($criterion) => !str_starts_with($criterion->part, condition::MODULE);
        $criteria = array_filter($this->criteria->list_single(), $isown);
        $work = array_merge(...array_column($criteria, 'results'), ...array_column($criteria, 'attempts'));
        return (bool) array_filter($work, $isold);
    }

    /**
     * Returns the other courses that this one needs, and that hold such work.
     *
     * @return int[] their ids
     */
    public function list_old_modules(): array {
        $isold = $this->is_old(...);
        $ismodule = fn($criterion) => str_starts_with($criterion->part, condition::MODULE) && $criterion->has_nested_result($isold);
        $modules = array_filter($this->criteria->list_single(), $ismodule);
        return array_map(fn($module) => (int) substr($module->part, strlen(condition::MODULE)), $modules);
    }

    /**
     * Returns the parts whose latest work is newer than the learner's last training, and has no score yet.
     *
     * @return string[]
     */
    public function list_unscored_parts(): array {
        $isunscored = function (criterion $criterion): bool {
            $latest = result::choose_best($criterion->attempts);
            return $latest && $latest->score === null && $latest->time > $this->ledger->get_leading()->timecompleted;
        };
        return array_column(array_filter($this->criteria->list_single(), $isunscored), 'part');
    }

    /**
     * Returns what a first completion stands for. It needs no evidence, but a register gives its day, or contradicts it.
     *
     * @param int $time Moodle's time of completion
     * @return result|null
     */
    public function describe_first(int $time): ?result {
        $found = $this->criteria->find_result(fn($result) => clock::day($result->time) <= clock::day($time));
        $ishistory = $this->ledger->get_rules()->is_before_installation($time);
        if (!$found) {
            $wasabsent = $this->criteria->has_result(fn($result) => basis::is_absent($result->basis));
            return $wasabsent && !$ishistory ? null : new result($time, '');
        }
        if (!$ishistory && $this->criteria->has_result(fn($result) => $result->basis === basis::ATTENDANCE)) {
            $time = $found->time;
        }
        return new result($time, $found->basis === basis::UNKNOWN ? '' : $found->basis);
    }

    /**
     * Returns the basis of a record that is unchecked. A renewal that nothing explains is unknown.
     *
     * @param \stdClass $record
     * @return string
     */
    public function find_basis(\stdClass $record): string {
        $rules = $this->ledger->get_rules();
        // A reset also archives the work of the early renewals before it.
        $since = array_filter($this->ledger->get_present(), fn($other) => $other->timecompleted >= $record->timecompleted);
        $wasreset = fn($other) => $other->origin !== 'bridge' && $other->state === ledger::RESET && $rules->is_due($other);
        $isarchived = (bool) array_filter($since, $wasreset);
        if ($record->origin === 'bridge' || !$record->earned || $isarchived) {
            return '';
        }
        $previous = $this->get_previous($record);
        if (!$previous || $rules->is_before_installation($record->timecompleted)) {
            return $this->describe_first($record->timecompleted)->basis ?? basis::UNKNOWN;
        }
        $found = $this->criteria->find_result(fn($result) => $this->belongs_to($result, $record));
        if (!$found) {
            return basis::UNKNOWN;
        }
        $ispractice = $found->time < $rules->get_halfway_time($previous)
            && clock::add($found->time, self::SAME_CLASS_PERIOD) < $record->timecompleted;
        return $ispractice ? basis::UNKNOWN : $found->basis;
    }

    /**
     * Returns whether a record rested on a register or a module that has since been corrected.
     *
     * Deleting a session corrects nothing.
     *
     * @param \stdClass $record
     * @return bool
     */
    public function is_revoked(\stdClass $record): bool {
        if (!$record->earned || $record->state === ledger::RESET || !basis::is_assessed($record->basis)) {
            return false;
        }
        $belongs = fn($result) => $this->belongs_to($result, $record);
        foreach ($this->criteria->list_single() as $criterion) {
            $iscorrected = $criterion->has_result(fn($result) => $result->basis === basis::REVOKED && $belongs($result));
            if ($iscorrected && !$criterion->find_result($belongs)) {
                return !$this->criteria->find_result($belongs);
            }
        }
        return false;
    }

    /**
     * Returns the parts that Moodle counts as done, although the learner has not done them since their last training.
     *
     * @return string[]
     */
    public function list_stale_parts(): array {
        $isnew = fn($result) => $this->is_new($result, $this->ledger->get_newest());
        $isstale = fn($criterion) => $criterion->ismet && !$criterion->isoptional && !$criterion->find_result($isnew);
        return array_column(array_filter($this->criteria->list_single(), $isstale), 'part');
    }

    /**
     * Returns the newest training that the results show.
     *
     * @return result|null
     */
    private function derive_renewal(): ?result {
        $own = $this->ledger->get_own();
        $found = null;
        if (!$this->ledger->has_own_work() && $this->criteria->ismet) {
            $found = $this->find_retake($own);
        } else if ($own) {
            $found = $this->find_early_renewal($own, $this->ledger->get_leading());
        }
        if ($found && self::is_later_day($found->time, $this->ledger->get_newest())) {
            return $found;
        }
        // A doubted date must not turn the real training that follows it into practice.
        $certain = array_filter($this->ledger->get_present(), fn($record) => $record->basis !== basis::UNKNOWN);
        if ($certain && $own?->basis === basis::UNKNOWN) {
            return $this->find_early_renewal(current($certain), current($certain));
        }
        return null;
    }

    /**
     * Returns whether the learner has done nothing since their last certain training. That is nearly everyone on any night.
     *
     * @return bool
     */
    private function is_idle(): bool {
        $newest = $this->ledger->get_newest();
        return $newest
            && $this->criteria->find_last_time() <= $newest->timecompleted
            && $this->ledger->get_own()?->basis !== basis::UNKNOWN;
    }

    /**
     * Returns whether some work has been judged without being counted, so that it is not sent unasked.
     *
     * A mark or a register can arrive long after the work, so those are not known to have been seen.
     *
     * @param result $result
     * @return bool
     */
    private function was_judged(result $result): bool {
        $islate = in_array($result->basis, [basis::MARK, basis::ATTENDANCE, basis::SIGN_OFF], true);
        return !$islate && $result->time < $this->ledger->get_judged_time();
    }

    /**
     * Returns the training of a learner who started from an empty course, and whose criteria Moodle counts as met.
     *
     * @param \stdClass|null $own their own last training
     * @return result|null
     */
    private function find_retake(?\stdClass $own): ?result {
        // Where the time of a reset is not known, it may have been on any day.
        $isdated = $own && ($own->timecleared || $this->ledger->get_rules()->is_due($own));
        $opening = $isdated ? $this->get_opening($own, $own) : 0;
        // A recalculation is dated when it runs, so work on the day that Moodle shows was not counted again.
        $isshown = fn($result) => clock::day($result->time) === clock::day($this->ledger->timeshown);
        $counts = fn($result) => ($isshown($result) || !self::is_practice($result, $opening)) && $this->is_new($result, $own);
        $found = $this->criteria->find_result($counts);
        if ($found?->basis === basis::VIEW && $own && $this->is_too_little($found, $own)) {
            return $found->with_basis(basis::UNKNOWN);
        }
        if ($found?->basis === basis::UNKNOWN && !$this->ledger->has_own_record()) {
            return $found->with_basis(''); // There is no earlier work that Moodle could have counted again.
        }
        return $found;
    }

    /**
     * Returns the training of a learner who has done everything again, which Moodle itself ignores.
     *
     * @param \stdClass $last their last training
     * @param \stdClass $leading the record in the first half of whose validity a pass is practice
     * @return result|null
     */
    private function find_early_renewal(\stdClass $last, \stdClass $leading): ?result {
        $opening = $this->get_opening($last, $leading);
        $found = $opening ? $this->criteria->find_result($this->create_early_filter($last, $leading)) : null;
        if (!$found || $this->ledger->has_own_work()) {
            return $found;
        }
        // After a reset, the pages and surveys are needed again too.
        $timereset = $this->ledger->get_rules()->get_reset_time($last);
        return $found->time >= min($timereset, $last->timecleared ?: $timereset) && $this->list_unmet_optional() ? null : $found;
    }

    /**
     * Returns a function that says whether a result counts towards an early renewal.
     * People open a leaflet to look something up, so an early look counts only beside other new work.
     *
     * @param \stdClass $last
     * @param \stdClass $leading
     * @return \Closure
     */
    private function create_early_filter(\stdClass $last, \stdClass $leading): \Closure {
        $opening = $this->get_opening($last, $leading);
        $counts = fn($result) => $this->counts_early($result, $last, $opening);
        if ($this->criteria->has_nested_result(fn($result) => !$result->islook && $counts($result))) {
            return $counts;
        }
        $timefrom = min($this->ledger->get_rules()->get_reset_time($leading), $last->timecleared ?: PHP_INT_MAX);
        return fn($result) => $counts($result) && $result->time >= $timefrom;
    }

    /**
     * Returns whether a result counts towards a renewal without Moodle completing the course.
     *
     * @param result $result
     * @param \stdClass $last
     * @param int $opening
     * @return bool
     */
    private function counts_early(result $result, \stdClass $last, int $opening): bool {
        if (self::is_practice($result, $opening) || !$this->is_new($result, $last)) {
            return false;
        }
        return basis::is_assessed($result->basis) || ($result->basis === basis::VIEW && !$this->is_too_little($result, $last));
    }

    /**
     * Returns from when work renews a record, or 0 for never.
     *
     * @param \stdClass $last
     * @param \stdClass $leading
     * @return int
     */
    private function get_opening(\stdClass $last, \stdClass $leading): int {
        $times = array_filter([$this->ledger->get_rules()->get_halfway_time($leading), (int) $last->timecleared]);
        return min($times ?: [0]);
    }

    /**
     * Returns whether a result is too early for a renewal. Nobody attends a class for practice.
     *
     * @param result $result
     * @param int $opening
     * @return bool
     */
    private static function is_practice(result $result, int $opening): bool {
        return $result->timestarted < $opening && $result->basis !== basis::ATTENDANCE;
    }

    /**
     * Returns whether a result is too old for a renewal. Last year's work is newer than its record if that was backdated.
     *
     * @param result $result
     * @return bool
     */
    private function is_old(result $result): bool {
        return !self::is_later_day($result->timestarted, $this->ledger->get_own())
            || self::is_practice($result, $this->get_opening_time());
    }

    /**
     * Returns the pages, surveys and the like that Moodle does not count as done.
     *
     * @return criterion[]
     */
    private function list_unmet_optional(): array {
        $isunmet = fn($criterion) => $criterion->isoptional && !$criterion->ismet && !$criterion->isneutral;
        return array_filter($this->criteria->list_single(), $isunmet);
    }

    /**
     * Returns whether a view, a tick or an answer is too little to renew a record without anyone's decision.
     *
     * @param result $view
     * @param \stdClass $record
     * @return bool
     */
    private function is_too_little(result $view, \stdClass $record): bool {
        $skipsassessment = $view->islook && $record->basis === basis::SIGN_OFF && $this->criteria->is_assessment();
        return $skipsassessment || $this->took_pass($record);
    }

    /**
     * Returns whether a record rests on a pass. A sign-off says who recorded the training, and not what it took.
     *
     * @param \stdClass $record
     * @return bool
     */
    private function took_pass(\stdClass $record): bool {
        $previous = $record->basis === basis::UNKNOWN ? $this->get_previous($record) : null;
        if ($previous) {
            return $this->took_pass($previous);
        }
        $ispass = fn($basis) => $basis !== basis::VIEW && $basis !== basis::SIGN_OFF;
        if ($record->earned && $record->basis !== '' && $record->basis !== basis::SIGN_OFF) {
            return $ispass($record->basis);
        }
        return $this->criteria->has_result(fn($result) => $ispass($result->basis));
    }

    /**
     * Returns whether a result came after some training, and no record has used it.
     *
     * @param result $result
     * @param \stdClass|null $last
     * @return bool
     */
    private function is_new(result $result, ?\stdClass $last): bool {
        if (!self::is_later_day($result->timestarted, $last)) {
            return false;
        }
        $isclass = $result->basis === basis::ATTENDANCE;
        if ($isclass && $last && $result->time < clock::add($last->timecompleted, self::SAME_CLASS_PERIOD)) {
            return false;
        }
        return !$this->was_used($result);
    }

    /**
     * Returns whether any record has used a result.
     *
     * @param result $result
     * @return bool
     */
    private function was_used(result $result): bool {
        return (bool) array_filter($this->ledger->records, fn($record) => self::has_used($record, $result));
    }

    /**
     * Returns whether a result is the training of a copy from ESR, or earned a record that a person removed.
     *
     * @param \stdClass $record
     * @param result $result
     * @return bool
     */
    private static function has_used(\stdClass $record, result $result): bool {
        if ($record->origin === 'bridge') {
            return ledger::is_present($record) && clock::day($result->time) === clock::day($record->timecompleted);
        }
        if (ledger::is_present($record) || !$record->earned || $record->basis === basis::REVOKED) {
            return false;
        }
        if ($record->basis === basis::UNKNOWN && basis::is_assessed($result->basis)) {
            return false;
        }
        return $result->timestarted <= $record->timecompleted;
    }

    /**
     * Returns whether a result is from the days that led up to a record.
     *
     * @param result $result
     * @param \stdClass $record
     * @return bool
     */
    private function belongs_to(result $result, \stdClass $record): bool {
        return self::is_later_day($result->timestarted, $this->get_previous($record))
            && !self::is_later_day($result->timestarted, $record);
    }

    /**
     * Returns the learner's own training before a record.
     *
     * @param \stdClass $record
     * @return \stdClass|null
     */
    private function get_previous(\stdClass $record): ?\stdClass {
        $isearlier = fn($other) => $other->origin !== 'bridge' && $other->timecompleted < $record->timecompleted;
        return current(array_filter($this->ledger->get_present(), $isearlier)) ?: null;
    }

    /**
     * Returns whether a time is on a later day than a record, or there is no record.
     *
     * @param int $time
     * @param \stdClass|null $record
     * @return bool
     */
    private static function is_later_day(int $time, ?\stdClass $record): bool {
        return !$record || clock::day($time) > clock::day($record->timecompleted);
    }
}
