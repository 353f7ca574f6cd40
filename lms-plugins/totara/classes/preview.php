<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Follows one user's record in one certification through imports that are not carried out.
 */
final class preview {

    /** @var \stdClass|null the row of certif_completion */
    private $current = null;

    /** @var \stdClass|null the row of prog_completion */
    private $progress = null;

    /** @var \stdClass[] the rows of certif_completion_history */
    private $history = [];

    private $isassigned = false;

    /**
     * Returns what recording rows would do, with their keys.
     *
     * @param \stdClass[] $rows user, program, time and day, oldest first. An unknown user has a negative id.
     */
    public static function run(array $rows): array {
        global $DB;
        $userids = array_unique(array_column(array_column($rows, 'user'), 'id'));
        $assigned = assignments::find_assigned($userids);
        $previews = $byprogram = [];
        foreach ($rows as $row) {
            $preview = $previews[$row->user->id][$row->program->certifid] ?? new self();
            $preview->isassigned = isset($assigned[$row->user->id][$row->program->id]);
            $previews[$row->user->id][$row->program->certifid] = $byprogram[$row->user->id][$row->program->id] = $preview;
        }
        $unused = new self();
        foreach ($DB->get_recordset_list('certif_completion', 'userid', $userids) as $record) {
            $preview = $previews[$record->userid][$record->certifid] ?? $unused;
            $preview->current = $record;
        }
        foreach ($DB->get_recordset_list('certif_completion_history', 'userid', $userids, 'id') as $record) {
            $preview = $previews[$record->userid][$record->certifid] ?? $unused;
            $preview->history[] = $record;
        }
        foreach ($DB->get_recordset_list('prog_completion', 'userid', $userids) as $record) {
            $preview = $record->coursesetid ? $unused : $byprogram[$record->userid][$record->programid] ?? $unused;
            $preview->progress = $record;
        }
        return array_map(function($row) use ($previews) {
            return $previews[$row->user->id][$row->program->certifid]->record($row);
        }, $rows);
    }

    private function record(\stdClass $row): array {
        $isinhistory = (bool) array_filter($this->history, function($record) use ($row) {
            return !$record->unassigned && clock::day((int) $record->timecompleted) === $row->day;
        });
        [$outcome, $dueday] = completions::check_row($row, $this->current, $this->progress, $isinhistory);
        if ($outcome) {
            return $outcome;
        }
        $assigns = ['assigns' => !$this->isassigned];
        $this->assign();
        $completed = (int) ($this->current->timecompleted ?? 0);
        if ($completed >= $row->time) {
            $this->add_history($row->time);
            return operations::outcome(clock::day($completed) === $row->day ? 'certified' : 'history') + $assigns;
        }
        $this->add_history($completed);
        $baseline = (int) ($this->current->baselinetimeexpires ?? 0);
        [$expires, $opens] = completions::calculate_dates($row, $baseline, clock::midnight($dueday));
        $this->current = (object) [
            'status' => CERTIFSTATUS_COMPLETED, 'renewalstatus' => CERTIFRENEWALSTATUS_NOTDUE, 'certifpath' => CERTIFPATH_RECERT,
            'timecompleted' => $row->time, 'timewindowopens' => $opens, 'timeexpires' => $expires,
            'baselinetimeexpires' => $expires,
        ];
        return operations::outcome('certified', '', $expires) + $assigns;
    }

    /**
     * Assigning a user makes the record that they had when they were unassigned current again.
     */
    private function assign(): void {
        foreach ($this->isassigned || $this->current ? [] : $this->history as $index => $record) {
            if ($record->unassigned) {
                $this->current = $record;
                unset($this->history[$index]);
            }
        }
        $this->isassigned = true;
    }

    private function add_history(int $time): void {
        $this->history[] = (object) ['timecompleted' => $time, 'unassigned' => 0];
    }
}
