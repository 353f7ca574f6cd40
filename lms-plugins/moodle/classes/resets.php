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
 * Resets a user's course so that it can be taken again, archives the work that this takes out, and puts it back.
 *
 * Callers hold the lock.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class resets {
    /** @var string The table of resets. Each belongs to the record with its time of completion. */
    public const TABLE = 'local_esrbridge_reset';

    /** @var string It needs approval. */
    public const WAITING = 'waiting';

    /** @var string The nightly task will do it. */
    public const APPROVED = 'approved';

    /** @var string It has been done, and holds the work. */
    public const DONE = 'done';

    /** @var string A manager has put the work back, so only a manager resets that record again. */
    public const KEPT = 'kept';

    /** @var string It is no reset, but holds a certificate that its record's has replaced. */
    public const REISSUED = 'reissued';

    /** @var string It is no reset, but says that the course's retention period has purged the user's training. */
    public const PURGED = 'purged';

    /**
     * Resets a course. Earlier attempts would complete it again at once, so they go too. Work towards the renewal stays.
     *
     * @param ledger $ledger
     * @param \stdClass $record the record that the work had earned
     */
    public static function perform(ledger $ledger, \stdClass $record): void {
        global $DB;
        [$userid, $courseid] = [$ledger->userid, $ledger->course->id];
        if (!self::are_allowed()) {
            throw new \coding_exception('This course may not be reset.');
        }
        $work = new work($userid, $courseid);
        $renewal = new renewal_work($ledger, $record, $work);
        $content = recompletion::is_enabled($courseid)
            ? self::take_by_recompletion($ledger, $work, $renewal)
            : $renewal->take_rest($work->list_criteria());
        course_progress::clear_caches($ledger);
        if ($content === null) {
            return;
        }
        standing_criteria::hold($userid, $courseid);
        $isqueued = "userid = ? AND courseid = ? AND state IN ('waiting', 'approved', 'kept')";
        $DB->delete_records_select(self::TABLE, $isqueued, [$userid, $courseid]);
        // Moodle can show the same completion again, as after its own reset. Without work, that is not archived twice.
        $key = ['userid' => $userid, 'courseid' => $courseid, 'timecompleted' => $record->timecompleted, 'state' => self::DONE];
        if (work::list_rows(array_diff_key($content, ['course' => 0])) || !$DB->record_exists(self::TABLE, $key)) {
            self::add($ledger, $record->timecompleted, self::DONE, $content, $renewal->list_shifts());
        }
        $ledger->timeshown = 0;
        foreach ($ledger->get_present() as $other) {
            if ($other->origin !== 'bridge') {
                $other->state = ledger::RESET;
                $other->timecleared = $other->timecleared ?: time();
            } else if ($other->state === ledger::CURRENT) {
                $other->state = ledger::HISTORY;
            }
        }
    }

    /**
     * Returns whether the site lets the plugin reset courses.
     *
     * @return bool
     */
    public static function are_allowed(): bool {
        return site_options::is_on(site_options::RESETS);
    }

    /**
     * Keeps the work that earned a removed record from completing the course again.
     * Where the plugin may not reset the course, the work stays, and the record says that it does not count.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     */
    public static function clear_removed(ledger $ledger, \stdClass $record): void {
        if (self::are_allowed()) {
            self::perform($ledger, $record);
            return;
        }
        $record->timedecided = $record->timecompleted;
        course_progress::undo_recalculation($ledger);
    }

    /**
     * Adds a reset.
     *
     * @param ledger $ledger
     * @param int $timecompleted 0 for work that completed nothing
     * @param string $state
     * @param array $content
     * @param int[] $shifts what was added to the numbers of the attempts that stayed, by part
     */
    public static function add(ledger $ledger, int $timecompleted, string $state, array $content = [], array $shifts = []): void {
        global $DB;
        $DB->insert_record(self::TABLE, [
            'userid' => $ledger->userid, 'courseid' => $ledger->course->id, 'timecompleted' => $timecompleted, 'state' => $state,
            'timecreated' => time(), 'content' => json_encode($content, JSON_THROW_ON_ERROR), 'shifts' => json_encode($shifts),
        ], false);
        archived_files::keep($content);
    }

    /**
     * Returns the work that a reset holds.
     *
     * @param \stdClass $reset
     * @return array
     */
    public static function read_content(\stdClass $reset): array {
        return json_decode($reset->content, true, flags: JSON_THROW_ON_ERROR);
    }

    /**
     * Resets a course that is due because a manager asks for it, whoever manages the account.
     *
     * @param int $userid
     * @param int $courseid
     * @return bool false if it is not due, or the plugin may not reset it
     */
    public static function perform_by_hand(int $userid, int $courseid): bool {
        $ledger = comparison::run([$userid])[$userid][$courseid] ?? null;
        $record = self::are_allowed() ? $ledger?->get_due() : null;
        if ($record) {
            writes::run_atomically(function () use ($ledger, $record): void {
                self::perform($ledger, $record);
                course_progress::apply($ledger);
                event\reset_changed::create_for($ledger, 'reset')->trigger();
            });
            reset_message::send($ledger, $record);
        }
        return (bool) $record;
    }

    /**
     * Puts work back because a manager asks for it.
     *
     * @param int $id
     * @return bool false if the course is complete again or has changed, or the work is back already
     */
    public static function undo_by_hand(int $id): bool {
        global $DB;
        $reset = $DB->get_record(self::TABLE, ['id' => $id, 'state' => self::DONE]);
        $ledger = $reset ? comparison::run([$reset->userid])[$reset->userid][$reset->courseid] ?? null : null;
        if (!$ledger || !self::can_put_back($ledger, $reset)) {
            return false;
        }
        writes::run_atomically(function () use ($ledger, $reset): void {
            self::put_back($ledger, $reset);
            // If the learner had started their renewal and done nothing, the reset found no work, and the start has it.
            if ($reset->timecompleted && $archives = early_renewal::list_undoable($ledger)) {
                early_renewal::put_back($ledger, $archives);
            }
            self::add($ledger, $reset->timecompleted, self::KEPT);
            event\reset_changed::create_for($ledger, 'undone')->trigger();
        });
        comparison::run([$reset->userid]);
        return true;
    }

    /**
     * Puts back the work of a course's latest reset, unless it cannot be or the training was removed.
     *
     * @param ledger $ledger
     * @return bool whether it was put back
     */
    public static function undo_latest(ledger $ledger): bool {
        global $DB;
        $key = ['userid' => $ledger->userid, 'courseid' => $ledger->course->id, 'state' => self::DONE];
        $reset = $ledger->timeshown ? false : current($DB->get_records(self::TABLE, $key, 'id DESC', '*', 0, 1));
        $isitsday = fn($record) => in_array(clock::day($reset->timecompleted), [
            clock::day($record->timecompleted), clock::day($record->timereplaced),
        ]);
        $isown = $reset && $reset->timecompleted && $ledger->get_own() && $isitsday($ledger->get_own());
        if (!$isown || !self::can_put_back($ledger, $reset)) {
            return false;
        }
        self::put_back($ledger, $reset);
        return true;
    }

    /**
     * Returns whether a reset's work can return: the course is not complete, and its activities are what they were.
     *
     * @param ledger $ledger
     * @param \stdClass $reset
     * @return bool
     */
    public static function can_put_back(ledger $ledger, \stdClass $reset): bool {
        return !$ledger->timeshown && (new work($ledger->userid, $ledger->course->id))->fits(self::read_content($reset));
    }

    /**
     * Puts back what can be of users' work, and returns the number of courses.
     *
     * @param array $userids
     * @return int
     */
    public static function undo_for_users(array $userids): int {
        $count = 0;
        foreach (comparison::list_ledgers($userids) as $ledger) {
            $count += writes::run_atomically(fn() => self::undo_latest($ledger));
        }
        comparison::run($count ? $userids : []);
        return $count;
    }

    /**
     * Moves a reset's work into the course, and deletes the reset. Whatever the user has done since is archived in its place.
     * Where the reset left attempts, those and any later ones stay, and follow the earlier ones again.
     *
     * @param ledger $ledger
     * @param \stdClass $reset
     */
    public static function return_work(ledger $ledger, \stdClass $reset): void {
        global $DB;
        $work = new work($ledger->userid, $ledger->course->id);
        $content = self::read_content($reset);
        $current = $work->read_again($content);
        $attempts = [];
        foreach (array_intersect_key(json_decode($reset->shifts ?? '[]', true), $current) as $part => $shift) {
            $attempts[$part] = kept_attempts::choose_for_undo($current[$part], $content[$part], $shift);
        }
        $newer = $work->take($current, $attempts, $content);
        if (early_renewal::is_start($reset)) {
            $newer['course'] = ['course_completions' => []] + $newer['course']; // Or it would look like another start.
        }
        if (work::has_progress($newer, $reset->timecreated)) {
            self::add($ledger, 0, self::DONE, $newer);
        }
        $DB->delete_records(self::TABLE, ['id' => $reset->id]);
        archived_files::put_back($content);
        course_progress::clear_caches($ledger);
    }

    /**
     * Deletes resets for good, with the work that they hold.
     *
     * @param array $conditions values of columns
     */
    public static function discard(array $conditions): void {
        global $DB;
        foreach ($DB->get_fieldset(self::TABLE, 'id', $conditions) as $id) {
            work::discard(self::read_content($DB->get_record(self::TABLE, ['id' => $id])));
        }
        $DB->delete_records(self::TABLE, $conditions);
    }

    /**
     * Lets local_recompletion reset the course by the site's settings there, except where the renewal has begun.
     *
     * @param ledger $ledger
     * @param work $work
     * @param renewal_work $renewal
     * @return array|null the rows that were taken out, or null if its settings exempt the user
     */
    private static function take_by_recompletion(ledger $ledger, work $work, renewal_work $renewal): ?array {
        global $DB;
        $begun = $work->read($renewal->list_parts());
        $content = $work->read(array_diff($work->list_parts(), $renewal->list_parts()));
        // It cannot leave out an activity, so those rows are away while it runs.
        $work->replace($begun, []);
        recompletion::reset($ledger->userid, $ledger->course->id);
        $key = ['userid' => $ledger->userid, 'course' => $ledger->course->id];
        $isexempt = $DB->get_field('course_completions', 'timecompleted', $key);
        $remaining = $work->read_again($content);
        $work->replace($work->read_again($begun), $begun);
        if ($isexempt) {
            return null;
        }
        foreach ($remaining as $part => $tables) {
            foreach ($tables as $table => $rows) {
                if ($rows && !array_diff_key($content[$part][$table], $rows)) {
                    unset($content[$part][$table]);
                }
            }
        }
        return array_filter($content, 'array_filter') + $renewal->take_rest($renewal->list_parts());
    }

    /**
     * Puts a reset's work back, after which the learner's training counts as not reset.
     *
     * @param ledger $ledger
     * @param \stdClass $reset
     */
    private static function put_back(ledger $ledger, \stdClass $reset): void {
        self::return_work($ledger, $reset);
        if ($own = $ledger->get_own()) {
            $own->timecleared = 0;
            $ledger->save();
        }
    }
}
