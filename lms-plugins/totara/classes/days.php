<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Tracks the days on which one user completed one certification: who wrote each, and which were edited or removed.
 *
 * A day is present while any row has it, current or history. Opening a window, expiry, unassignment and renewal only
 * move rows between the two tables, so they remove nothing.
 */
final class days {

    const TABLE = 'local_esrbridge_day';

    const PRESENT = 'present';

    /** A person deleted or re-dated the completion. */
    const REMOVED = 'removed';

    /** The bridge withdrew the completion. */
    const WITHDRAWN = 'withdrawn';

    /** Every column except the id; db/install.xml describes them. */
    const DEFAULTS = [
        'userid' => 0, 'certifid' => 0, 'timecompleted' => 0, 'timeexpires' => 0, 'state' => self::PRESENT, 'origin' => 'lms',
        'timereplaced' => 0, 'currentid' => 0, 'historyid' => 0, 'windowopen' => 0, 'priorstate' => 0, 'priortimedue' => 0,
        'noticedms' => 0, 'basis' => null, 'timeextended' => 0,
    ];

    /** Totara's values of renewalstatus. */
    const RENEWAL_DUE = 1;
    const RENEWAL_EXPIRED = 2;

    /** @var bool whether the update found a day that a person removed */
    public $hasremovals = false;

    private $userid;
    private $program;
    private $timepurged;
    private $stored = [];

    /**
     * Stores the site's completions with an unknown origin, because an earlier installation may have written them.
     */
    public static function record_existing(): void {
        global $DB;
        $expiry = 'CASE WHEN baselinetimeexpires BETWEEN 1 AND timeexpires THEN baselinetimeexpires ELSE timeexpires END';
        $now = clock::milliseconds();
        $DB->execute("INSERT INTO {local_esrbridge_day}
                             (userid, certifid, timecompleted, timeexpires, currentid, historyid, windowopen, state, noticedms)
                      SELECT userid, certifid, timecompleted, COALESCE(MAX(timeexpires), 0), MAX(currentid), MAX(historyid),
                             MAX(windowopen), 'present', $now
                        FROM (SELECT userid, certifid, timecompleted, $expiry AS timeexpires, id AS currentid, 0 AS historyid,
                                     CASE WHEN renewalstatus = 1 THEN 1 ELSE 0 END AS windowopen
                                FROM {certif_completion}
                               UNION ALL
                              SELECT userid, certifid, timecompleted, $expiry, 0, id, 0
                                FROM {certif_completion_history}) completions
                       WHERE timecompleted > 0
                    GROUP BY userid, certifid, timecompleted");
    }

    /**
     * Returns a row's expiry without any extension, which gives time to retrain and does not prolong the training.
     *
     * An extension that ESR has already been given stays.
     *
     * @param \stdClass $row timeexpires and baselinetimeexpires
     * @param \stdClass|null $day the row's stored day
     */
    public static function calculate_expiry(\stdClass $row, ?\stdClass $day): int {
        $reported = $day && $day->state === self::PRESENT ? $day->timeextended : 0;
        return (int) min($row->timeexpires, max($row->baselinetimeexpires ?: $row->timeexpires, $reported));
    }

    /**
     * @param int $userid
     * @param \stdClass $program id and certifid
     * @param \stdClass[] $rows the stored days
     * @param int $timepurged when the user's data in this certification was last purged, or 0
     */
    public function __construct(int $userid, \stdClass $program, array $rows, int $timepurged) {
        $this->timepurged = $timepurged;
        $this->userid = $userid;
        $this->program = $program;
        foreach ($rows as $row) {
            $day = clock::day($row->timecompleted);
            if (empty($this->stored[$day]->currentid)) { // An installation stores each time of day separately.
                $this->stored[$day] = $row;
            }
        }
    }

    /**
     * Returns the days as they are now.
     *
     * @param \stdClass[] $records Totara's rows: the history by expiry, then the current one
     * @param \stdClass|null $change the day that the bridge has just recorded or withdrawn
     * @return \stdClass[] by day
     */
    public function update(array $records, ?\stdClass $change): array {
        $observed = $this->observe($records);
        $days = $added = [];
        foreach ($observed as $day => $values) {
            $old = $this->stored[$day] ?? null;
            if ($old && $old->state === self::PRESENT) {
                $days[$day] = (object) ($values + (array) $old);
            } else if ($change && $change->day === $day) {
                $prior = ['priorstate' => $change->priorstate ?? 0, 'priortimedue' => $change->priortimedue ?? 0];
                $days[$day] = $this->create_day($values + $prior + ['origin' => 'bridge']);
            } else {
                $origin = $old && $old->state === self::REMOVED ? $old->origin : 'lms'; // A person may be undoing a removal.
                $days[$day] = $added[$day] = $this->create_day($values + ['origin' => $origin, 'basis' => self::inherit_basis($old)]);
            }
        }
        $missing = [];
        foreach (array_diff_key($this->stored, $observed) as $day => $old) {
            if ($this->was_purged($old)) {
                continue;
            }
            $days[$day] = $row = clone $old;
            if ($old->state === self::PRESENT) {
                $row->state = $change && $change->day === $day ? self::WITHDRAWN : self::REMOVED;
                $row->noticedms = clock::milliseconds();
                $missing += $row->state === self::REMOVED ? [$day => $old] : [];
            }
        }
        $this->hasremovals = (bool) $missing;
        $edits = $this->find_edits($missing, $added);
        foreach ($missing as $day => $old) {
            if (isset($edits[$day])) {
                $edits[$day]->origin = $old->origin;
                $edits[$day]->basis = self::inherit_basis($old);
                $edits[$day]->timereplaced = $old->timecompleted;
            } else if ($records && self::has_lapsed($old, end($records))) {
                unset($days[$day]);
            }
        }
        foreach ($days as $row) {
            if (isset($observed[clock::day($row->timereplaced)])) {
                $row->timereplaced = 0;
            }
        }
        return $days;
    }

    /**
     * Merges the rows of each day. The dates of the last row count.
     */
    private function observe(array $records): array {
        $days = [];
        foreach ($records as $row) {
            if ($row->timecompleted > 0) {
                $day = clock::day($row->timecompleted);
                $days[$day] = [
                    'timecompleted' => $row->timecompleted,
                    'timeexpires' => self::calculate_expiry($row, $this->stored[$day] ?? null),
                    'currentid' => $row->iscurrent ? $row->id : 0,
                    'historyid' => $row->iscurrent ? $days[$day]['historyid'] ?? 0 : $row->id,
                    'windowopen' => (int) ($row->iscurrent && $row->renewalstatus == self::RENEWAL_DUE),
                ];
            }
        }
        return $days;
    }

    /**
     * Giving a waiver another day, or entering it again, does not make it training. Anything else is examined afresh.
     */
    private static function inherit_basis(?\stdClass $old): ?string {
        return $old && $old->basis === basis::PRIOR_LEARNING ? $old->basis : null;
    }

    private function create_day(array $values): \stdClass {
        $key = ['userid' => $this->userid, 'certifid' => $this->program->certifid, 'noticedms' => clock::milliseconds()];
        return (object) ($values + $key + self::DEFAULTS);
    }

    /**
     * Returns the added days that are edits, by the missing day that each replaces.
     *
     * @param \stdClass[] $missing by day
     * @param \stdClass[] $added by day
     */
    private function find_edits(array $missing, array $added): array {
        $edits = [];
        foreach ($added as $day => $new) {
            foreach ($missing as $oldday => $old) {
                if ($old->historyid && $old->historyid == $new->historyid) {
                    $edits[$oldday] = $new;
                    unset($added[$day], $missing[$oldday]);
                }
            }
        }
        if (!$missing || !$added) {
            return $edits;
        }
        $log = new edit_log($this->userid, $this->program->id, $this->stored);
        foreach ($added as $day => $new) {
            $oldday = current(array_filter($log->find_earlier_days($day) ?? $this->find_by_current_id($new), function($earlier) {
                return ($this->stored[$earlier]->state ?? '') === self::PRESENT;
            }));
            if ($oldday && isset($missing[$oldday])) {
                $edits += [$oldday => $new];
            }
        }
        return $edits;
    }

    /**
     * Returns the stored days of a day's current row, for a change that was not logged.
     */
    private function find_by_current_id(\stdClass $new): array {
        return array_keys(array_filter($this->stored, function($old) use ($new) {
            return $new->currentid && $old->currentid == $new->currentid;
        }));
    }

    /**
     * Returns whether expiry or a renewal overwrote a day's only row, after its copy in the history had been deleted.
     */
    private static function has_lapsed(\stdClass $old, \stdClass $current): bool {
        if (!$current->iscurrent || $old->historyid || !$old->windowopen) {
            return false;
        }
        $hasexpired = $current->renewalstatus == self::RENEWAL_EXPIRED && $old->timeexpires <= time();
        return $hasexpired || $current->timecompleted > $old->timecompleted;
    }

    /**
     * Returns whether a missing day was purged for data protection, which does not undo the training.
     */
    private function was_purged(\stdClass $old): bool {
        return $old->state === self::PRESENT && $this->timepurged && $this->timepurged >= intdiv($old->noticedms, 1000);
    }
}
