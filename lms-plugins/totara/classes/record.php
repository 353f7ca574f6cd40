<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * One user's record in one certification. It decides what a completion changes, and writes nothing.
 *
 * A user who is not assigned has no current row. Totara marks one of their history rows as "unassigned" instead, shows it
 * in their Record of Learning, and makes it current when it assigns them.
 */
final class record {
    /** @var \stdClass|null the row of certif_completion */
    public $current = null;

    /** @var \stdClass|null the row of prog_completion */
    public $progress = null;

    /** @var \stdClass[] the rows of certif_completion_history, by expiry */
    public $history = [];

    /** @var \stdClass|null the current row, or else the marked one */
    public $latest = null;

    /**
     * Returns each row's record, with the rows' keys. Rows of the same user and certification share one.
     *
     * @param \stdClass[] $rows user and program
     * @return self[]
     */
    public static function load(array $rows): array {
        global $DB;
        $records = $bycertification = $byprogram = [];
        foreach ($rows as $index => $row) {
            $records[$index] = $byprogram[$row->user->id][$row->program->id] ?? new self();
            $bycertification[$row->user->id][$row->program->certifid] = $records[$index];
            $byprogram[$row->user->id][$row->program->id] = $records[$index];
        }
        $userids = array_keys($byprogram);
        $unused = new self();
        foreach ($DB->get_records_list('certif_completion_history', 'userid', $userids, 'timeexpires') as $stored) {
            $record = $bycertification[$stored->userid][$stored->certifid] ?? $unused;
            $record->history[] = $stored;
            $record->latest = $stored->unassigned ? $stored : $record->latest;
        }
        foreach ($DB->get_records_list('certif_completion', 'userid', $userids) as $stored) {
            $record = $bycertification[$stored->userid][$stored->certifid] ?? $unused;
            $record->current = $record->latest = $stored;
        }
        foreach ($DB->get_records_list('prog_completion', 'userid', $userids) as $stored) {
            $record = $stored->coursesetid ? $unused : $byprogram[$stored->userid][$stored->programid] ?? $unused;
            $record->progress = $stored;
        }
        return $records;
    }

    public function get_state(): int {
        return $this->latest ? certif_get_completion_state($this->latest) : CERTIFCOMPLETIONSTATE_ASSIGNED;
    }

    /**
     * Decides what to do with a completion.
     *
     * @param \stdClass $row user, program, time and day
     * @return \stdClass outcome, completion (the row to store, or null) and islatest
     */
    public function decide(\stdClass $row): \stdClass {
        $state = $this->get_state();
        $iscertified = in_array($state, [CERTIFCOMPLETIONSTATE_CERTIFIED, CERTIFCOMPLETIONSTATE_WINDOWOPEN]);
        if ($iscertified && clock::day($this->latest->timecompleted) === $row->day) {
            return self::make_decision(operations::outcome('held', '', $this->latest->timeexpires));
        }
        if ($this->find_history($row->day) && !$this->is_stranded($row)) {
            return self::make_decision(operations::outcome('held'));
        }
        $isolder = $iscertified && $this->latest->timecompleted > $row->time;
        $completion = self::build_completion($row, $isolder ? 0 : $this->get_last_expiry());
        if (!$completion) {
            return self::make_decision(operations::outcome('refused', 'certification-unusable'));
        }
        if ($isolder) {
            return self::make_decision(operations::outcome('history'), $completion);
        }
        if ($completion->timeexpires <= time()) { // Cron would expire it at once, and tell the learner.
            return self::make_decision(operations::outcome('refused', 'run-out', $completion->timeexpires));
        }
        if ($iscertified && $this->current && $completion->timewindowopens <= time()) { // Cron would reset their progress.
            return self::make_decision(operations::outcome('refused', 'window-passed', $completion->timeexpires));
        }
        return self::make_decision(operations::outcome('certified', '', $completion->timeexpires), $completion);
    }

    /**
     * Decides as decide() does for the user's own newer training, or returns null if that cannot renew this record.
     *
     * @param bool $isfirst whether all earlier completions are the bridge's, which must not shorten this one
     */
    public function decide_renewal(\stdClass $row, bool $isfirst): ?\stdClass {
        if ($this->current && (!$this->progress || certif_get_completion_errors($this->current, $this->progress))) {
            return null;
        }
        if (($this->latest->timecompleted ?? 0) >= $row->time) {
            return null;
        }
        $completion = self::build_completion($row, $this->get_last_expiry());
        $due = $isfirst && $this->current ? withdrawal::calculate_due_date($this->progress) : 0;
        $fresh = $isfirst ? self::build_completion($row, 0, $due) : null;
        if ($completion && $fresh && $fresh->timeexpires > $completion->timeexpires) {
            $completion = $fresh;
        }
        if (!$completion || $completion->timeexpires <= time()) {
            return null;
        }
        foreach (['timewindowopens', 'timeexpires', 'baselinetimeexpires'] as $name) { // Time that someone granted stays.
            $completion->$name = max($completion->$name, (int) ($this->latest->$name ?? 0));
        }
        return self::make_decision(operations::outcome('certified'), $completion);
    }

    /**
     * Follows a decision in memory, for a preview.
     */
    public function assume(\stdClass $decision, bool $assigns): void {
        if ($decision->completion) {
            $this->history[] = $decision->completion;
        }
        if ($decision->islatest) {
            $this->latest = $decision->completion;
        }
        if ($this->current || $assigns) {
            $this->current = $this->latest;
        }
    }

    /**
     * Returns whether a completion was marked for a later assignment just as Totara made that assignment.
     */
    public function is_stranded(\stdClass $row): bool {
        $ismarked = array_filter(array_column($this->find_history($row->day), 'unassigned'));
        return $ismarked && $this->current && $this->current->timecompleted < $row->time;
    }

    public function find_history(string $day): array {
        return array_filter($this->history, function ($stored) use ($day) {
            return clock::day((int) $stored->timecompleted) === $day;
        });
    }

    /**
     * Returns the expiry that a renewal may count from, or 0. After expiry, only the due date still has it.
     */
    private function get_last_expiry(): int {
        if ($this->get_state() == CERTIFCOMPLETIONSTATE_EXPIRED) {
            return max(0, (int) ($this->progress->timedue ?? 0));
        }
        return (int) ($this->latest->baselinetimeexpires ?? 0);
    }

    /**
     * Returns the row that certifies a user, or null if the certification's periods allow none.
     */
    private static function build_completion(\stdClass $row, int $lastexpiry, int $due = 0): ?\stdClass {
        try {
            $expires = self::calculate_expiry($row->program, $row->time, $lastexpiry, $due);
            $opens = get_timewindowopens($expires, $row->program->windowperiod);
        } catch (\Throwable $error) {
            return null;
        }
        if ($opens < $row->time) {
            return null; // Totara would never open this window, so the record would never expire.
        }
        return (object) [
            'certifid' => $row->program->certifid, 'userid' => $row->user->id, 'certifpath' => CERTIFPATH_RECERT,
            'status' => CERTIFSTATUS_COMPLETED, 'renewalstatus' => CERTIFRENEWALSTATUS_NOTDUE, 'timecompleted' => $row->time,
            'timewindowopens' => $opens, 'timeexpires' => $expires, 'baselinetimeexpires' => $expires, 'timemodified' => time(),
        ];
    }

    private static function calculate_expiry(\stdClass $terms, int $time, int $lastexpiry, int $due): int {
        $isearly = $lastexpiry && $time < get_timewindowopens($lastexpiry, $terms->windowperiod);
        if ($isearly && $terms->recertifydatetype == CERTIFRECERT_EXPIRY) {
            // Totara would keep the last expiry. It never renews this early itself.
            return max($lastexpiry, get_timeexpires($time, $terms->activeperiod));
        }
        $base = get_certiftimebase(
            $terms->recertifydatetype,
            $lastexpiry,
            $time,
            $due,
            $terms->activeperiod,
            $terms->minimumactiveperiod,
            $terms->windowperiod
        );
        return get_timeexpires($base, $terms->activeperiod);
    }

    private static function make_decision(array $outcome, ?\stdClass $completion = null): \stdClass {
        return (object) ['outcome' => $outcome, 'completion' => $completion, 'islatest' => $outcome['outcome'] === 'certified'];
    }
}
